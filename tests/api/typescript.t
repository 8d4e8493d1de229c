#!/usr/bin/env bash
# A client that openapi-typescript generates from the OpenAPI document compiles, and works.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/api/api.sh"
modules=${GOV_DEBIANS:-/var/cache/govfs-debian}/linters/node_modules
[ -d "$modules/openapi-fetch" ] || skip_all "needs openapi-typescript: run examples/deps others"
need curl
patient_up 1
link=$(cluster web 1) || bail_out "the web server does not start"
api=${link%%#*}api/v1
client=$(mktemp -d)
ln -s "$modules" "$client/node_modules"

cat > "$client/client.mts" <<'END'
import createClient from 'openapi-fetch';
import type { components, paths } from './api.js';

declare const process: { argv: string[] };
const [baseUrl, code] = process.argv.slice(2);
const login = await createClient<paths>({ baseUrl }).POST('/login', { body: { code } });
const api = createClient<paths>({
	baseUrl, headers: { Authorization: `Bearer ${login.data?.token}` },
});
const changes: components['schemas']['Change'][] = [
	{ path: 'config/typed', content: 'one\n', mode: '0640', attributes: { 'user.a': 'b' } },
];
const commit = await api.POST('/changes', { body: { changes, message: 'typed' } });
const rev: number | undefined = commit.data?.rev;
const query = { path: 'config/typed', sync: true };
const history = await api.GET('/history', { params: { query } });
const missing = await api.GET('/entry', { params: { query: { path: 'config/none' } } });
const status = await api.GET('/status');
console.log(history.data?.changes[0].rev === rev, history.data?.changes[0].names[0].is?.size,
    missing.error?.code, status.data?.members[0].role);

export async function mistakes() {
	// @ts-expect-error: no such route
	await api.GET('/none');
	// @ts-expect-error: "changes" is required
	await api.POST('/changes', { body: { message: '' } });
	// @ts-expect-error: no such verdict
	await api.POST('/proposals/{id}/review', { params: { path: { id: 1 } }, body: { verdict: 'ok' } });
	// @ts-expect-error: a member has no such key
	return status.data?.members[0].colour;
}
END

curl -fsS --noproxy '*' -o "$client/openapi.yaml" "$api/openapi.yaml"
ok "openapi-typescript accepts the document" \
    "$modules/.bin/openapi-typescript" "$client/openapi.yaml" -o "$client/api.d.ts"
is "$(grep -c 'Record<string, never>;' "$client/api.d.ts")" 2 \
    "every object has its keys; only webhooks and \$defs are empty"
ok "the client compiles, and its mistakes are type errors" \
    "$modules/tsc/bin/tsc" --strict --target es2022 --module nodenext --skipDefaultLibCheck \
    "$client/client.mts"
is "$(node "$client/client.mjs" "$api" "${link##*=}")" "true 4 not_found leader" "and it runs"
rm -r "$client"
done_testing
