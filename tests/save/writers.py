"""The writers of matrix.py: the ways in which people and programs save a file.

The commands are bash scripts, with these variables:

    FILE      the file to save, app.json in the directory DIR
    NEW       the new content, app.json in the directory SOURCE on the local disk
    WORK      an empty directory on the local disk
    OTHER     an unused path on another file system than FILE's
    KEY       the path of FILE in the tree
"""
import dataclasses

READ_NEW = 'IFS= read -rd "" text < "$NEW"; '
GIT = 'git -c user.name=test -c user.email=test@example.org --git-dir="$WORK/git"'


@dataclasses.dataclass
class Writer:
    save: str
    # Runs before the old file and the directory's rules exist.
    prepare: str = ''
    # govfs makes the change itself, so on the local disk cp stands in for it.
    is_govfs: bool = False
    # The file to give it as standard input.  To kill such a writer midway, half is withheld.
    stdin: str = ''
    # It discards the result of close(2), so it cannot report a validator's rejection.
    ignores_close: bool = False
    # It prints a line after it has written, and closes the file when its standard input ends.
    closes_late: bool = False
    top: str = 'config'
    # Outcomes that this writer cannot have, with the reasons.
    impossible: dict = dataclasses.field(default_factory=dict)


def vim(backupcopy):
    # By default, vim makes no backup below /tmp, and no swap file in silent mode.
    return Writer(f'exec vim -u NONE -i NONE -N -es --cmd "set backupskip= updatecount=200 '
                  f'backupcopy={backupcopy}" -c %d -c "0r $NEW" -c wq "$FILE"')


ONE_REQUEST = 'it sends one short request, so there is no moment to kill it midway'

WRITERS = {
    'shell': Writer(READ_NEW + 'printf %s "$text" > "$FILE"', ignores_close=True),
    'shell-late': Writer(READ_NEW + '{ printf %s "$text" || exit; echo >&3; read -r _ || :; } '
                         '3>&1 > "$FILE"', ignores_close=True, closes_late=True),
    'cp': Writer('exec cp "$NEW" "$FILE"'),
    'tee': Writer('exec tee "$FILE" < "$NEW" > /dev/null'),
    'sed': Writer('exec sed -i -e "r $NEW" -e d "$FILE"',
                  impossible={'created': 'sed -i edits only existing files'}),
    'vim': vim('auto'),
    'vim-copy': vim('yes'),
    'install': Writer('exec install -m 644 "$NEW" "$FILE"'),
    'mv': Writer('exec mv "$OTHER" "$FILE"', prepare='cp "$NEW" "$OTHER"'),
    'rename': Writer('cp "$NEW" "$DIR/.new" && mv "$DIR/.new" "$FILE"'),
    'tar': Writer('exec tar -C "$DIR" -xf "$WORK/tar"',
                  prepare='tar -C "$SOURCE" -cf "$WORK/tar" app.json'),
    'rsync': Writer('exec rsync "$NEW" "$FILE"'),
    'git': Writer(f'exec {GIT} --work-tree="$DIR" checkout -q HEAD -- app.json',
                  prepare=f'cd "$SOURCE" && {GIT} --work-tree=. init -q --template= && '
                  f'{GIT} add app.json && {GIT} commit -qm new', ignores_close=True),
    'put': Writer('exec gov put "$FILE"', is_govfs=True, stdin='$NEW'),
    'apply': Writer('exec gov apply - "$DIR"', is_govfs=True, stdin='$WORK/tar',
                    prepare='tar -C "$SOURCE" -cf "$WORK/tar" app.json'),
    'restore': Writer('exec gov restore --with-access --to "$(< "$WORK/rev")" "$FILE"',
                      is_govfs=True,
                      prepare='gov put --print-rev "$FILE" < "$NEW" > "$WORK/rev"',
                      impossible={'too-large': 'history cannot hold such a version',
                                  'too-large-validated': 'history cannot hold such a version',
                                  'rejected-no-history': 'it needs history',
                                  'killed': ONE_REQUEST}),
    'rollout': Writer('exec gov rollout --rings 50%,all --wait 100ms "$FILE" "$NEW"', is_govfs=True,
                      impossible={'created': 'a rollout changes only existing files',
                                  'killed': 'the cluster finishes a rollout without its client'}),
    'http': Writer('exec curl -fsS -H "Authorization: Bearer $API_TOKEN" -T - '
                   '"${API_URL}api/v1/files/$KEY"', is_govfs=True, stdin='$NEW'),
    'etcd': Writer('exec etcdctl --command-timeout 60s put "${KEY#etcd}"', is_govfs=True,
                   stdin='$NEW', top='etcd',
                   impossible={'rejected-empty': 'etcdctl refuses an empty standard input'}),
}
