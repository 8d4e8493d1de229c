"""gov import with ZIP files in the layouts that the sources of Nacos and Apollo write."""
import http.client
import json
import os
import pathlib
import subprocess
import sys
import zipfile

from control import check
from nacos_client import Http

MOUNT, ZIP = pathlib.Path(sys.argv[1]), sys.argv[4] + '/export.zip'
NACOS, APOLLO = sys.argv[5:]


def revision():
    os.getxattr(MOUNT, 'gov.sync')
    return int((MOUNT / '.gov/version').read_text())


def run_import(members, destination, *options, cut=0):
    """Returns the exit status and the number of new revisions."""
    with zipfile.ZipFile(ZIP, 'w', zipfile.ZIP_DEFLATED) as archive:
        for name, content in members.items():
            archive.writestr(name, content if isinstance(content, str) else json.dumps(content))
    os.truncate(ZIP, os.path.getsize(ZIP) - cut)
    before = revision()
    result = subprocess.run([os.environ['GOV'], 'import', *options, ZIP, MOUNT / destination],
                            capture_output=True, env={**os.environ, 'LC_ALL': 'C'})
    return result.returncode, revision() - before


def apollo_get(path):
    connection = http.client.HTTPConnection(APOLLO)
    connection.request('GET', '/configfiles/json/' + path)
    response = connection.getresponse()
    return json.load(response) if response.status == 200 else response.status


def items(values):
    return [{'key': key, 'value': value, 'comment': 'two\nlines=x\\', 'lineNum': 1}
            for key, value in values.items()]


def test_nacos():
    files = {'G/app.yaml': 'a: 1\r\n', 'G/配置': '值', '../.env': 'x'}
    export = {**files, '.metadata.yml': 'metadata: []', 'G/': '', '__MACOSX/G/._app.yaml': ''}
    check('a dry run changes nothing', run_import(export, 'nacos', '-n'), (0, 0))
    check('nor does a truncated file', run_import(export, 'nacos', cut=30), (1, 0))
    check('nor a foreign member', run_import({**export, 'a/b/c': ''}, 'nacos'), (1, 0))
    check('nor a huge member', run_import({**export, 'a/b': 'x' * 5000000}, 'nacos'), (1, 0))
    check('nor a wrong destination', run_import(export, 'config'), (2, 0))
    check("nor Apollo's directory", run_import(export, 'apollo'), (1, 0))
    check('an export is one revision', run_import(export, 'nacos', '--namespace=dev'), (0, 1))
    check('a second run finds no change', run_import(export, 'nacos', '--namespace=dev'), (0, 0))
    client = Http(NACOS, tenant='dev')
    check('clients read the files', {name: client.call(
        'GET', 'cs/configs', group=os.path.dirname(name), dataId=os.path.basename(name))[1]
        for name in files}, files)
    run_import({'G/cipher-aes-db': 'x', 'cipher-group/plain': 'x'}, 'nacos')
    public = MOUNT / 'nacos/config/public'
    check('S1: only what Nacos stored encrypted is private',
          [(public / name).stat().st_mode & 0o044
           for name in ('G/cipher-aes-db', 'cipher-group/plain')], [0, 0o044])
    typed = {'G/orders': 'a: 1', 'G/plain.json': '1', 'G/other.xml': '<a/>'}
    entries = 'metadata:\n' + ''.join(
        f"- appName: ''\n  dataId: {name}\n  group: G\n  type: {kind}\n" for name, kind in
        (('orders', 'yaml'), ('plain.json', 'text'), ('other.xml', 'null'), ('absent', 'json')))
    for bad in '', 'metadata: [', 'other: []', 'metadata: [1]', entries + '- type: yaml':
        check(f'the metadata {bad[-12:]!r} imports nothing',
              run_import({**typed, '.metadata.yml': bad}, 'nacos'), (1, 0))
    run_import({'G/orders': 'a: 1'}, 'nacos')
    for revisions in 1, 0:
        check('types are part of the one revision',
              run_import({'.metadata.yml': entries, **typed}, 'nacos'), (0, revisions))
    paths = [MOUNT / 'nacos/config/public' / name for name in typed]
    check('each file has its type', [os.getxattr(path, 'user.type') for path in paths
                                     if 'user.type' in os.listxattr(path)], [b'yaml', b'text'])
    os.setxattr(MOUNT / 'nacos', 'gov.check', b'json')
    check('validators apply', run_import({'G/good': '1', 'G/bad': '{'}, 'nacos'), (1, 0))


def test_apollo():
    values = {'a key=': ' 值\\\n#', 'empty': ''}
    export = {
        'ops/shop/app.metadata': {'appId': 'shop'},
        'ops/shop/DEV/shop+default+application.properties': items({'env': 'dev'}),
        'ops/shop/PRO/shop+default+application.properties': items({**values, '': ''}),
        'ops/shop/PRO/shop+east+application.properties': [],
        'ops\\shop\\PRO\\shop+default+db.yml': items({'content': 'a: 1\n'}),
        'ops/base/PRO/base+default+T.rpc.properties': items({'a': '1', 'b': '1'}),
        'ops/shop/PRO/shop+default+T.rpc.properties': items({'b': '2'}),
        'base+T.rpc.appnamespace.metadata': {'appId': 'base', 'name': 'T.rpc', 'isPublic': True,
                                             'format': 'properties'},
    }
    check('two environments need --env', run_import(export, 'apollo'), (2, 0))
    check('which must exist', run_import(export, 'apollo', '--env=UAT'), (2, 0))
    check('a damaged namespace changes nothing',
          run_import({**export, 'o/a/PRO/a+b+c.properties': '[{'}, 'apollo', '--env=PRO'), (1, 0))
    check('an environment is one revision', run_import(export, 'apollo', '--env=pro'), (0, 1))
    check('an empty cluster gets the default values', apollo_get('shop/east/application'), values)
    check('a YAML namespace', apollo_get('shop/default/db.yml'), {'content': 'a: 1\n'})
    check('a public namespace', [apollo_get(app + '/default/T.rpc') for app in ('base', 'shop')],
          [{'a': '1', 'b': '1'}, {'a': '1', 'b': '2'}])
    run_import({'o/old/PRO/old+default+list.json': '[1]'}, 'apollo')
    check('an export with plain text', apollo_get('old/default/list.json'), {'content': '[1]'})


test_nacos()
test_apollo()
print('done\t')
