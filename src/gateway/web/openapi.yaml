openapi: 3.0.3
info:
  title: govfs HTTP API
  version: '1'
  description: |
    Each operation is a request of govfs-control(7), and returns that request's reply.
    docs/http-api.md has examples, limits and proxy configurations.

    Paths start at the root of the tree. In a URL, a path is percent-encoded and may contain
    slashes. In JSON, a path that is not UTF-8 is hexadecimal, under the same key plus `_hex`.
    Unknown query parameters and body keys are errors. Clients must ignore unknown reply keys.
    Every GET that needs a login also accepts `sync=true`, which makes the read linearizable.
servers:
  - url: /api/v1
security:
  - bearer: []
  - token: []
  - {cookie: [], csrf: []}
  - {proxy: [], proxyUser: [], csrf: []}
paths:
  /login:
    post:
      summary: Log in with a password, or with the code from gov web
      description: >-
        With `cookie`, the reply sets an HttpOnly cookie and returns `csrf` instead of `token`. Send
        that value as X-Govfs-CSRF with every request, including GET.
      security: []
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                account: {type: string}
                password: {type: string}
                code: {type: string}
                cookie: {type: boolean}
      responses:
        '200':
          description: Success
          content:
            application/json:
              schema:
                type: object
                required: [expires_in_s, this_host_only]
                properties:
                  token: {type: string}
                  csrf: {type: string}
                  expires_in_s: {type: integer}
                  this_host_only: {type: boolean}
        default: {$ref: '#/components/responses/Error'}
  /logout:
    post:
      summary: End this login on every host
      responses:
        '200': {description: Success, content: {application/json: {}}}
        default: {$ref: '#/components/responses/Error'}
  /password:
    post:
      summary: Change a password, which ends the account's logins
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [account, password, new_password]
              properties:
                account: {type: string}
                password: {type: string}
                new_password: {type: string}
      responses:
        '200': {description: Success, content: {application/json: {}}}
        default: {$ref: '#/components/responses/Error'}
  /whoami:
    get:
      summary: Get the identity and restrictions of the caller
      responses:
        '200':
          description: Success
          content:
            application/json:
              schema:
                type: object
                required: [account, user, uid, gid, groups, privileged, operator, read_only, paths]
                properties:
                  account: {type: string}
                  user: {type: string}
                  uid: {type: integer}
                  gid: {type: integer}
                  groups: {type: array, items: {type: integer}}
                  privileged: {type: boolean}
                  operator: {type: boolean}
                  read_only: {type: boolean}
                  paths: {type: array, items: {type: string}}
        default: {$ref: '#/components/responses/Error'}
  /tokens:
    get:
      summary: List API tokens or logins
      parameters:
        - {name: logins, in: query, schema: {type: boolean}}
      responses:
        '200':
          description: Success
          content:
            application/json:
              schema:
                type: object
                required: [tokens]
                properties:
                  tokens: {type: array, items: {type: object}}
        default: {$ref: '#/components/responses/Error'}
    post:
      summary: Create an API token
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [name]
              properties:
                name: {type: string}
                account: {type: string}
                read_only: {type: boolean}
                paths: {type: array, items: {type: string}}
                expires_in_s: {type: integer}
      responses:
        '200':
          description: Success
          content:
            application/json:
              schema:
                type: object
                required: [token]
                properties:
                  token: {type: string}
        default: {$ref: '#/components/responses/Error'}
  /tokens/{id}:
    delete:
      summary: Revoke a token or login
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}}
      responses:
        '200': {description: Success, content: {application/json: {}}}
        default: {$ref: '#/components/responses/Error'}
  /accounts:
    get:
      summary: List accounts (root only)
      responses:
        '200':
          description: Success
          content:
            application/json:
              schema:
                type: object
                required: [accounts]
                properties:
                  accounts: {type: array, items: {type: object}}
        default: {$ref: '#/components/responses/Error'}
  /files/{path}:
    get:
      summary: Read raw content
      description: >-
        The ETag is `REVISION-NODE`. `at` reads an old revision. `committed` ignores open
        rollouts; use it to edit a file.
      parameters:
        - {name: path, in: path, required: true, schema: {type: string}}
        - {name: at, in: query, schema: {type: integer}}
        - {name: committed, in: query, schema: {type: boolean}}
        - {name: If-None-Match, in: header, schema: {type: string}}
      responses:
        '200':
          description: Success
          content: {application/octet-stream: {}}
        '304': {description: Not modified}
        default: {$ref: '#/components/responses/Error'}
    put:
      summary: Create or replace a file
      description: >-
        `If-Match` takes one ETag, and `If-None-Match: *` only creates. A conflict returns 412.
      parameters:
        - {name: path, in: path, required: true, schema: {type: string}}
        - {name: message, in: query, schema: {type: string}}
        - {name: dry_run, in: query, schema: {type: boolean}}
        - {name: propose, in: query, schema: {type: boolean}}
        - {name: break_glass, in: query, schema: {type: boolean}}
        - {name: confirm_s, in: query, schema: {type: integer}}
        - {name: for_s, in: query, schema: {type: integer}}
        - {name: parents, in: query, schema: {type: boolean}}
        - {name: mode, in: query, schema: {type: string}}
        - {name: fencing_token, in: query, schema: {type: integer}}
        - {name: If-Match, in: header, schema: {type: string}}
        - {name: If-None-Match, in: header, schema: {type: string}}
      requestBody:
        content: {application/octet-stream: {}}
      responses:
        '200':
          description: Success
          content: {application/json: {schema: {$ref: '#/components/schemas/Commit'}}}
        '202': {description: A proposal was created or a rollout started}
        default: {$ref: '#/components/responses/Error'}
    delete:
      summary: Delete a file or directory
      parameters:
        - {name: path, in: path, required: true, schema: {type: string}}
        - {name: message, in: query, schema: {type: string}}
        - {name: dry_run, in: query, schema: {type: boolean}}
        - {name: propose, in: query, schema: {type: boolean}}
        - {name: break_glass, in: query, schema: {type: boolean}}
        - {name: confirm_s, in: query, schema: {type: integer}}
        - {name: for_s, in: query, schema: {type: integer}}
        - {name: recursive, in: query, schema: {type: boolean}}
        - {name: If-Match, in: header, schema: {type: string}}
      responses:
        '200':
          description: Success
          content: {application/json: {schema: {$ref: '#/components/schemas/Commit'}}}
        '202': {description: A proposal was created or a rollout started}
        default: {$ref: '#/components/responses/Error'}
  /entry:
    get:
      summary: Get the metadata and content of a file, directory or link
      parameters:
        - {name: path, in: query, schema: {type: string}}
        - {name: at, in: query, schema: {type: integer}}
        - {name: committed, in: query, schema: {type: boolean}}
        - {name: follow, in: query, schema: {type: boolean}}
        - {name: content, in: query, schema: {type: boolean}}
        - {name: attributes, in: query, schema: {type: boolean}}
      responses:
        '200':
          description: Success
          content: {application/json: {schema: {$ref: '#/components/schemas/Entry'}}}
        default: {$ref: '#/components/responses/Error'}
  /list:
    get:
      summary: List a directory
      description: Pass `next` as `after` to get the next page.
      parameters:
        - {name: path, in: query, schema: {type: string}}
        - {name: at, in: query, schema: {type: integer}}
        - {name: committed, in: query, schema: {type: boolean}}
        - {name: recursive, in: query, schema: {type: boolean}}
        - {name: content, in: query, schema: {type: boolean}}
        - {name: attributes, in: query, schema: {type: boolean}}
        - {name: limit, in: query, schema: {type: integer}}
        - {name: after, in: query, schema: {type: string}}
      responses:
        '200':
          description: Success
          content:
            application/json:
              schema:
                type: object
                required: [at, entries]
                properties:
                  at: {type: integer}
                  entries: {type: array, items: {$ref: '#/components/schemas/Entry'}}
                  next: {type: string}
        default: {$ref: '#/components/responses/Error'}
  /search:
    get:
      summary: Find text in the paths and contents below a directory
      description: >-
        `q` is literal text. `in` is path, content or both (default). Each entry has `path_matches`,
        and `matches` with the `line` and `text` of up to 5 lines. A page may be empty and still
        have `next`.
      parameters:
        - {name: q, in: query, required: true, schema: {type: string}}
        - {name: path, in: query, schema: {type: string}}
        - {name: in, in: query, schema: {type: string}}
        - {name: match_case, in: query, schema: {type: boolean}}
        - {name: limit, in: query, schema: {type: integer}}
        - {name: after, in: query, schema: {type: string}}
      responses:
        '200':
          description: Success
          content:
            application/json:
              schema:
                type: object
                required: [entries, scanned]
                properties:
                  entries: {type: array, items: {$ref: '#/components/schemas/Entry'}}
                  scanned: {type: integer}
                  next: {type: string}
        default: {$ref: '#/components/responses/Error'}
  /rules:
    get:
      summary: Get the rules that apply to a path, which need not exist
      description: >-
        Each rule has `rule` (for example gov.check), `value` and the `path` that sets it.
        `approvals` is the number that a change needs. `frozen` covers freeze windows and manual
        freezes; `freezes` has their `path`, `window`, `until_s`, `by` and `why`. `writable`
        reflects only file permissions and the token.
      parameters:
        - {name: path, in: query, schema: {type: string}}
      responses:
        '200':
          description: Success
          content:
            application/json:
              schema:
                type: object
                required: [rules, validators, approvals, frozen, freezes, writable]
                properties:
                  rules: {type: array, items: {type: object}}
                  validators: {type: array, items: {type: string}}
                  approvals: {type: integer}
                  frozen: {type: boolean}
                  freezes: {type: array, items: {type: object}}
                  writable: {type: boolean}
        default: {$ref: '#/components/responses/Error'}
  /diff:
    get:
      summary: Compare two versions of a file or directory, or two paths
      description: >-
        The old side is `old_path` (default: `path`) at revision `from`, and the new side is `path`
        at revision `to`. Both revisions default to the present. Each file has `path`, `old_path`,
        `what` (created, removed or changed), the entries `was` and `is`, and a unified `diff` or
        `hidden`. For the next page, pass `next` as `after`.
      parameters:
        - {name: path, in: query, schema: {type: string}}
        - {name: old_path, in: query, schema: {type: string}}
        - {name: from, in: query, schema: {type: integer}}
        - {name: to, in: query, schema: {type: integer}}
        - {name: after, in: query, schema: {type: string}}
      responses:
        '200':
          description: Success
          content:
            application/json:
              schema:
                type: object
                required: [from, to, files]
                properties:
                  from: {type: integer}
                  to: {type: integer}
                  files: {type: array, items: {type: object}}
                  next: {type: string}
        default: {$ref: '#/components/responses/Error'}
  /history:
    get:
      summary: List changes, newest first
      description: >-
        `rev` is the newest revision to return. Each change has `rev`, `time_ns`, `user`, `uid`,
        `host`, `program`, `message`, `n` and `names`, a list of `path`, `was` and `is`. Pass `at`
        back to get the next page.
      parameters:
        - {name: path, in: query, schema: {type: string}}
        - {name: limit, in: query, schema: {type: integer}}
        - {name: names, in: query, schema: {type: integer}}
        - {name: rev, in: query, schema: {type: integer}}
        - {name: since_ns, in: query, schema: {type: integer}}
        - {name: until_ns, in: query, schema: {type: integer}}
        - {name: host, in: query, schema: {type: string}}
        - {name: user, in: query, schema: {type: string}}
        - {name: all, in: query, schema: {type: boolean}}
        - {name: at, in: query, schema: {type: string}}
      responses:
        '200':
          description: Success
          content:
            application/json:
              schema:
                type: object
                required: [changes]
                properties:
                  changes: {type: array, items: {type: object}}
                  at: {type: string}
        default: {$ref: '#/components/responses/Error'}
  /blame:
    get:
      summary: Get the last change to each line of a file
      description: The lines have the format of `gov blame --json`.
      parameters:
        - {name: path, in: query, required: true, schema: {type: string}}
      responses:
        '200':
          description: Success
          content:
            application/json:
              schema:
                type: object
                required: [lines]
                properties:
                  lines: {type: array, items: {type: object}}
        default: {$ref: '#/components/responses/Error'}
  /revision:
    get:
      summary: Resolve a tag or time to a revision
      parameters:
        - {name: name, in: query, schema: {type: string}}
        - {name: time_ns, in: query, schema: {type: integer}}
        - {name: rev, in: query, schema: {type: integer}}
        - {name: path, in: query, schema: {type: string}}
      responses:
        '200':
          description: Success
          content:
            application/json:
              schema:
                type: object
                required: [oldest, newest]
                properties:
                  rev: {type: integer}
                  oldest: {type: integer}
                  newest: {type: integer}
        default: {$ref: '#/components/responses/Error'}
  /tags:
    get:
      summary: List tags
      responses:
        '200':
          description: Success
          content:
            application/json:
              schema:
                type: object
                required: [tags]
                properties:
                  tags: {type: array, items: {type: object}}
        default: {$ref: '#/components/responses/Error'}
  /fetches:
    get:
      summary: List the Apollo or Nacos clients of a file, and the versions that they fetched
      description: Outdated clients come first. See `fetches` in govfs-control(7).
      parameters:
        - {name: path, in: query, required: true, schema: {type: string}}
      responses:
        '200': {description: Success, content: {application/json: {}}}
        default: {$ref: '#/components/responses/Error'}
  /usage:
    get:
      summary: Get the space and quotas below a path
      parameters:
        - {name: path, in: query, schema: {type: string}}
      responses:
        '200': {description: Success, content: {application/json: {}}}
        default: {$ref: '#/components/responses/Error'}
  /watch:
    get:
      summary: Stream the changes at or below a path
      description: >-
        Returns lines of JSON, or server-sent events with `Accept: text/event-stream`. To resume on
        any host, pass the last `rev` or `at` as `since`. `ends` stops at the present. A last line
        with `"ok":false` gives the reason for ending, for example a revoked token.
      parameters:
        - {name: path, in: query, schema: {type: string}}
        - {name: since, in: query, schema: {type: string}}
        - {name: ends, in: query, schema: {type: boolean}}
        - {name: Last-Event-ID, in: header, schema: {type: string}}
      responses:
        '200':
          description: Success
          content: {application/x-ndjson: {}}
        default: {$ref: '#/components/responses/Error'}
  /changes:
    post:
      summary: Commit, preview, propose or roll out a change set
      description: See docs/change-sets.md.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [changes]
              properties:
                changes: {type: array, items: {type: object}}
                message: {type: string}
                dry_run: {type: boolean}
                propose: {type: boolean}
                break_glass: {type: boolean}
                confirm_s: {type: integer}
                for_s: {type: integer}
                base: {type: integer}
                rollout: {type: object}
      responses:
        '200':
          description: Success
          content: {application/json: {schema: {$ref: '#/components/schemas/Commit'}}}
        '202': {description: A proposal was created or a rollout started}
        default: {$ref: '#/components/responses/Error'}
  /restore:
    post:
      summary: Roll paths back to a revision
      description: >-
        To commit exactly what a dry run showed, pass its `restored[].to` as `to` and its `base` as
        `if_rev`.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                path: {type: string}
                paths: {type: array, items: {type: object}}
                to: {type: integer}
                if_rev: {type: integer}
                shallow: {type: boolean}
                message: {type: string}
                dry_run: {type: boolean}
                propose: {type: boolean}
                break_glass: {type: boolean}
                confirm_s: {type: integer}
                for_s: {type: integer}
                rollout: {type: object}
      responses:
        '200':
          description: Success
          content: {application/json: {schema: {$ref: '#/components/schemas/Commit'}}}
        '202': {description: A proposal was created or a rollout started}
        default: {$ref: '#/components/responses/Error'}
  /confirm:
    post:
      summary: Keep a change that has a timed rollback, or roll it back now
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [rev]
              properties:
                rev: {type: integer}
                undo: {type: boolean}
                message: {type: string}
      responses:
        '200': {description: Success, content: {application/json: {}}}
        default: {$ref: '#/components/responses/Error'}
  /proposals:
    get:
      summary: List proposals
      parameters:
        - {name: all, in: query, schema: {type: boolean}}
      responses:
        '200':
          description: Success
          content:
            application/json:
              schema:
                type: object
                required: [proposals]
                properties:
                  proposals: {type: array, items: {type: object}}
        default: {$ref: '#/components/responses/Error'}
    post:
      summary: Create or replace a proposal
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [changes]
              properties:
                changes: {type: array, items: {type: object}}
                message: {type: string}
                base: {type: integer}
                confirm_s: {type: integer}
                for_s: {type: integer}
                rollout: {type: object}
                replaces: {type: integer}
      responses:
        '200':
          description: Success
          content: {application/json: {schema: {$ref: '#/components/schemas/Commit'}}}
        '202': {description: A proposal was created or a rollout started}
        default: {$ref: '#/components/responses/Error'}
  /proposals/{id}:
    get:
      summary: Get a proposal with its diff and comments
      parameters:
        - {name: id, in: path, required: true, schema: {type: integer}}
      responses:
        '200': {description: Success, content: {application/json: {}}}
        default: {$ref: '#/components/responses/Error'}
  /proposals/{id}/review:
    post:
      summary: Review a proposal
      description: The verdict is approve, reject or comment.
      parameters:
        - {name: id, in: path, required: true, schema: {type: integer}}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [verdict]
              properties:
                verdict: {type: string}
                message: {type: string}
      responses:
        '200': {description: Success, content: {application/json: {}}}
        default: {$ref: '#/components/responses/Error'}
  /rollouts:
    get:
      summary: List rollouts
      parameters:
        - {name: path, in: query, schema: {type: string}}
        - {name: all, in: query, schema: {type: boolean}}
      responses:
        '200':
          description: Success
          content:
            application/json:
              schema:
                type: object
                required: [rollouts]
                properties:
                  rollouts: {type: array, items: {type: object}}
        default: {$ref: '#/components/responses/Error'}
  /rollouts/{id}:
    get:
      summary: Get a rollout with its diff and the version on each host
      parameters:
        - {name: id, in: path, required: true, schema: {type: integer}}
        - {name: hosts, in: query, schema: {type: boolean}}
        - {name: diff, in: query, schema: {type: boolean}}
      responses:
        '200':
          description: Success
          content:
            application/json:
              schema:
                type: object
                required: [files, plan]
                properties:
                  files: {type: array, items: {type: object}}
                  hosts: {type: array, items: {type: object}}
                  plan: {type: object}
        default: {$ref: '#/components/responses/Error'}
  /rollouts/{id}/promote:
    post:
      summary: Continue with the next ring, or with all hosts
      parameters:
        - {name: id, in: path, required: true, schema: {type: integer}}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                full: {type: boolean}
                ring_index: {type: integer}
                message: {type: string}
      responses:
        '200': {description: Success, content: {application/json: {}}}
        default: {$ref: '#/components/responses/Error'}
  /rollouts/{id}/abort:
    post:
      summary: Roll all hosts back
      parameters:
        - {name: id, in: path, required: true, schema: {type: integer}}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                message: {type: string}
      responses:
        '200': {description: Success, content: {application/json: {}}}
        default: {$ref: '#/components/responses/Error'}
  /freeze:
    post:
      summary: Refuse writes at and below a path
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [path]
              properties:
                path: {type: string}
                why: {type: string}
                until_ns: {type: integer}
      responses:
        '200': {description: Success, content: {application/json: {}}}
        default: {$ref: '#/components/responses/Error'}
  /thaw:
    post:
      summary: End a freeze
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [path]
              properties:
                path: {type: string}
                message: {type: string}
      responses:
        '200': {description: Success, content: {application/json: {}}}
        default: {$ref: '#/components/responses/Error'}
  /locks/break:
    post:
      summary: Take a lock from its holder
      description: With `fencing_token`, fails if the lock has been granted again since.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [path]
              properties:
                path: {type: string}
                why: {type: string}
                fencing_token: {type: integer}
      responses:
        '200': {description: Success, content: {application/json: {}}}
        default: {$ref: '#/components/responses/Error'}
  /services:
    get:
      summary: List services, or the instances of one service or of all
      description: govfs-control(7) describes the fields.
      parameters:
        - {name: name, in: query, schema: {type: string}}
        - {name: instances, in: query, schema: {type: boolean}}
        - {name: limit, in: query, schema: {type: integer}}
        - {name: after, in: query, schema: {type: string}}
      responses:
        '200':
          description: Success
          content:
            application/json:
              schema:
                type: object
                properties:
                  services:
                    type: array
                    items: {type: object, required: [name, path, up, disabled, lost, hosts]}
                  instances:
                    type: array
                    items: {type: object, required: [service, name, path, state, registered]}
                  current: {type: boolean}
                  next: {type: string}
        default: {$ref: '#/components/responses/Error'}
  /instances/disable:
    post:
      summary: Take an instance out of service, even if it registers again
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [path]
              properties:
                path: {type: string}
                message: {type: string}
                force: {type: boolean}
                break_glass: {type: boolean}
      responses:
        '200':
          description: Committed
          content: {application/json: {schema: {$ref: '#/components/schemas/Commit'}}}
        '202':
          description: Proposed
          content: {application/json: {schema: {$ref: '#/components/schemas/Commit'}}}
        default: {$ref: '#/components/responses/Error'}
  /instances/enable:
    post:
      summary: Put a disabled instance back into service
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [path]
              properties:
                path: {type: string}
                message: {type: string}
                force: {type: boolean}
                break_glass: {type: boolean}
      responses:
        '200':
          description: Committed
          content: {application/json: {schema: {$ref: '#/components/schemas/Commit'}}}
        '202':
          description: Proposed
          content: {application/json: {schema: {$ref: '#/components/schemas/Commit'}}}
        default: {$ref: '#/components/responses/Error'}
  /hosts:
    get:
      summary: List hosts
      responses:
        '200':
          description: Success
          content:
            application/json:
              schema:
                type: object
                required: [hosts, voters]
                properties:
                  hosts: {type: array, items: {type: object}}
                  voters: {type: integer}
        default: {$ref: '#/components/responses/Error'}
  /hosts/{host}/drain:
    post:
      summary: Move a host's vote and leadership elsewhere (operators only)
      parameters:
        - {name: host, in: path, required: true, schema: {type: string}}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                message: {type: string}
      responses:
        '200': {description: Success, content: {application/json: {}}}
        default: {$ref: '#/components/responses/Error'}
  /hosts/{host}/undrain:
    post:
      summary: End a drain (operators only)
      parameters:
        - {name: host, in: path, required: true, schema: {type: string}}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                message: {type: string}
      responses:
        '200': {description: Success, content: {application/json: {}}}
        default: {$ref: '#/components/responses/Error'}
  /hosts/{host}/lead:
    post:
      summary: Transfer leadership to a host (operators only)
      parameters:
        - {name: host, in: path, required: true, schema: {type: string}}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                message: {type: string}
      responses:
        '200': {description: Success, content: {application/json: {}}}
        default: {$ref: '#/components/responses/Error'}
  /status:
    get:
      summary: Get the data of gov status
      responses:
        '200': {description: Success, content: {application/json: {}}}
        default: {$ref: '#/components/responses/Error'}
  /health:
    get:
      summary: Get the current alarms
      responses:
        '200':
          description: Success
          content:
            application/json:
              schema:
                type: object
                required: [level, findings]
                properties:
                  level: {type: string}
                  findings: {type: array, items: {type: object}}
        default: {$ref: '#/components/responses/Error'}
  /alarms/history:
    get:
      summary: List the alarms that this host has seen, newest first
      description: An alarm without `ended_s` is still active.
      responses:
        '200':
          description: Success
          content:
            application/json:
              schema:
                type: object
                required: [alarms]
                properties:
                  alarms:
                    type: array
                    items: {type: object, required: [name, code, level, host, text, since_s]}
        default: {$ref: '#/components/responses/Error'}
  /snapshot:
    get:
      summary: Get the status report of .gov/snapshot
      description: >-
        Polling this holds no connection, so any number of browser tabs can stay live.
      responses:
        '200':
          description: Success
          content:
            application/json:
              schema:
                type: object
                required: [rev, hosts]
                properties:
                  rev: {type: integer}
                  hosts: {type: array, items: {type: object}}
        default: {$ref: '#/components/responses/Error'}
  /events:
    get:
      summary: Stream the status report as server-sent events
      description: >-
        `hello` has `person` and `uid`. `patch` is a JSON merge patch of the report, with `hosts` as
        an object by ID. `silent` means that govfsd is not responding. `error` ends the stream.
        Browsers allow six HTTP/1.1 connections, so tabs must share one stream.
      responses:
        '200':
          description: Success
          content: {text/event-stream: {}}
        default: {$ref: '#/components/responses/Error'}
  /hour:
    get:
      summary: Get this host's key metrics for the last hour
      responses:
        '200':
          description: Success
          content:
            application/json:
              schema:
                type: object
                required: [points]
                properties:
                  points: {type: array, items: {}}
        default: {$ref: '#/components/responses/Error'}
  /metrics:
    get:
      summary: Get metrics in the Prometheus text format
      responses:
        '200':
          description: Success
          content: {text/plain: {}}
        default: {$ref: '#/components/responses/Error'}
  /healthz:
    get:
      summary: Check that this host can serve requests
      description: >-
        Returns 503 if govfsd is down or has no quorum. Also served at the root of the server.
      security: []
      responses:
        '200': {description: Success, content: {application/json: {}}}
        default: {$ref: '#/components/responses/Error'}
  /openapi.yaml:
    get:
      summary: Get this document
      security: []
      responses:
        '200':
          description: Success
          content: {application/yaml: {}}
        default: {$ref: '#/components/responses/Error'}
components:
  securitySchemes:
    bearer: {type: http, scheme: bearer}
    token: {type: apiKey, in: header, name: X-Govfs-Token}
    cookie: {type: apiKey, in: cookie, name: govfs_login}
    csrf: {type: apiKey, in: header, name: X-Govfs-CSRF}
    proxy: {type: apiKey, in: header, name: X-Govfs-Proxy-Token}
    proxyUser: {type: apiKey, in: header, name: X-Govfs-User}
  responses:
    Error:
      description: >-
        `code` is a refusal of govfs-control(7), which also lists the HTTP statuses. `cause` is
        for people. `errors` has the `path`, `line`, `column` and `text` of validator errors.
        A rejected dry run has the status and code of the real request. If the diff could be
        computed, the error also has `files` and the other keys of a successful dry run.
      content:
        application/json:
          schema:
            type: object
            required: [ok, code, cause]
            properties:
              ok: {type: boolean}
              code: {type: string}
              cause: {type: string}
              path: {type: string}
              current_rev: {type: integer}
              base: {type: integer}
              files: {type: array, items: {type: object}}
              errors: {type: array, items: {type: object}}
  schemas:
    Entry:
      type: object
      properties:
        path: {type: string}
        path_hex: {type: string}
        type: {type: string}
        mode: {type: string}
        uid: {type: integer}
        gid: {type: integer}
        size: {type: integer}
        rev: {type: integer}
        attr_rev: {type: integer}
        mtime_ns: {type: integer}
        content: {type: string}
        content_base64: {type: string}
        symlink: {type: string}
        lifetime: {type: string}
        attributes: {type: object}
        refusal: {type: string}
    Commit:
      type: object
      properties:
        rev: {type: integer}
        proposal: {type: integer}
        rollout: {type: integer}
        warning: {type: string}
        restored: {type: array, items: {type: object}}
        base: {type: integer}
        files: {type: array, items: {type: object}}
        validated: {type: boolean}
        needs: {type: integer}
