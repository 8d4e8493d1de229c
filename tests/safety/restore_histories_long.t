#!/usr/bin/env bash
# S1, S2: the rollbacks that people make most often; restore_histories.sh has the histories.
# shellcheck source=tests/safety/helpers.sh
SAFETY_HOSTS=3 . "${GOV_SRC:-$(dirname "$0")/../..}/tests/safety/helpers.sh"
need curl setfacl
export GOV_SRC PATH=$tmp:$PATH

bash "$GOV_SRC/tests/safety/restore_histories.sh" "$mount" "$(host 2)" > results
ok 'the histories have run' test -s results
while IFS=: read -r history result; do
	case $result in
	' skipped') skip "$history needs another program" ;;
	*WRONG* | ' ') nok "$history:$result" true ;;
	*) like "$result" ' exit [019]*' "$history" ;;
	esac
done < results
done_testing
