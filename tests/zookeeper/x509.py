"""x509.py MOUNT... TMP GATEWAY COUNT SEED: see x509.t.

A subject is a list of RDNs, an RDN a list of attributes, and an attribute (OID, tag, bytes).
"""
import collections
import random
import re
import ssl
import subprocess
import sys
from pathlib import Path

from zk import Client, Refused

TMP, GATEWAY, COUNT, SEED = Path(sys.argv[4]), sys.argv[5], int(sys.argv[6]), int(sys.argv[7])
UTF8, NUMERIC, PRINTABLE, TELETEX, IA5, UNIVERSAL, BMP = 12, 18, 19, 20, 22, 28, 30
CHARSETS = {TELETEX: 'latin-1', UNIVERSAL: 'utf-32-be', BMP: 'utf-16-be'}
CN, ORG, POSTAL_ADDRESS, EMAIL = '2.5.4.3', '2.5.4.10', '2.5.4.16', '1.2.840.113549.1.9.1'
TITLE = '2.5.4.12'
KEYWORDS = [CN, ORG, '2.5.4.6', '2.5.4.7', '2.5.4.8', '2.5.4.9', '2.5.4.11',
            '0.9.2342.19200300.100.1.1', '0.9.2342.19200300.100.1.25']
OTHERS = [EMAIL, '2.5.4.4', '2.5.4.5', TITLE, '2.5.4.17', '2.5.4.42', '2.5.4.97', '2.999.1',
          '1.3.6.1.4.1.311.60.2.1.3', '1.3.6.1.4.1.4294967297.0']
PIECES = [*'ab  ,=+<>#;"\\\0\n/:@%*', 'kafka', 'é', '配', '𝄞', '\\00', ',CN=a', '#0c0161', 'x' * 130]
WHO_AM_I = 107
# Reads a subject in hex from each line, and prints its name in hex.
JAVA = '''import java.util.*;
class Names {
    public static void main(String[] args) throws Exception {
        for (var input = new Scanner(System.in); input.hasNextLine();) {
            var der = HexFormat.of().parseHex(input.nextLine());
            var name = new javax.security.auth.x500.X500Principal(der).getName();
            System.out.println(HexFormat.of().formatHex(name.getBytes("UTF-8")));
        }
    }
}'''


def check(text, got, want):
    print(f'{got != want:d}\t{text}')
    if got != want:
        print(f'#\tgot {got!r:.1500}, want {want!r:.300}')


def der(tag, *parts):
    body = b''.join(parts)
    size = len(body).to_bytes(2, 'big').lstrip(b'\0')
    return bytes([tag, len(body)] if len(body) < 128 else [tag, 128 + len(size), *size]) + body


def encode_oid(oid):
    def base128(n, more=0):
        return (base128(n >> 7, 128) if n > 127 else b'') + bytes([n & 127 | more])
    first, second, *rest = map(int, oid.split('.'))
    return der(6, *map(base128, [40 * first + second, *rest]))


def encode(subject):
    return der(48, *(der(49, *sorted(der(48, encode_oid(oid), der(tag, value))
                                     for oid, tag, value in rdn)) for rdn in subject))


def attribute(oid, text, tag=UTF8):
    return oid, tag, text.encode(CHARSETS.get(tag, 'utf-8'), 'ignore')


def meaning(subject):
    """Subjects are the same if they differ only in the string types that hold their texts."""
    return tuple(tuple(sorted((oid, value.decode(CHARSETS.get(tag, 'utf-8')))
                              for oid, tag, value in rdn)) for rdn in subject)


def certificate(subject):
    """openssl cannot be given such subjects, so it only signs."""
    ed25519 = der(48, encode_oid('1.3.101.112'))
    validity = der(48, der(23, b'200101000000Z'), der(24, b'99991231235959Z'))
    body = der(48, der(160, der(2, b'\2')), der(2, b'\1'), ed25519,
               encode([[attribute(CN, 'ca')]]), validity, encode(subject), PUBLIC_KEY)
    (TMP / 'body').write_bytes(body)
    signature = subprocess.check_output(
        ['openssl', 'pkeyutl', '-sign', '-rawin', '-inkey', TMP / 'ca.key', '-in', TMP / 'body'])
    return ssl.DER_cert_to_PEM_cert(der(48, body, ed25519, der(3, b'\0', signature)))


def connect(subject):
    (TMP / 'client.crt').write_text(certificate(subject))
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    tls.check_hostname, tls.verify_mode = False, ssl.CERT_NONE
    tls.load_cert_chain(TMP / 'client.crt', TMP / 'server.key')
    return Client(GATEWAY, wrap=tls.wrap_socket)


def identities(subject):
    try:
        client = connect(subject)
    except OSError:
        return []
    answer = client.call(WHO_AM_I)
    names = [(answer.text(), answer.text()) for _ in range(answer.take('i'))]
    client.drop()
    return [name for scheme, name in names if scheme == 'x509']


def java_names(subjects):
    (TMP / 'Names.java').write_text(JAVA)
    lines = subprocess.check_output(
        ['java', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', TMP / 'Names.java'], text=True,
        input=''.join(encode(subject).hex() + '\n' for subject in subjects))
    return [bytes.fromhex(line).decode() for line in lines.splitlines()]


def random_subject(rng):
    def one():
        tag = rng.choice([UTF8] * 12 + [PRINTABLE, IA5] * 3 + [NUMERIC, TELETEX, UNIVERSAL, BMP])
        text = ''.join(rng.choices(PIECES, k=rng.choice([0] + [1, 1, 2, 3, 5] * 5)))
        if tag != UTF8 and rng.random() < 0.8 or tag in (NUMERIC, PRINTABLE, IA5, BMP):
            text = ''.join(c for c in text if c <= ('\uffff' if tag == BMP else '\x7f'))
        return attribute(rng.choice(KEYWORDS * 2 + OTHERS), text, tag)
    return [[one() for _ in range(rng.choice([1, 1, 1, 2, 3]))] for _ in range(rng.randint(1, 3))]


def similar_subjects():
    """Each could be mistaken for another if a character, an escape or an RDN were lost."""
    kafka, org = attribute(CN, 'kafka'), attribute(ORG, 'a')
    texts = ['kafka', 'kafka\0', 'kafka\0x', 'kafka\\00', 'kafka ', ' kafka', 'kafka\\ ', '  ', '',
             'kafka,O=a', 'kafka+O=a', 'kafka\\', 'kafka\n', '#0c056b61666b61', '#0c066b61666b6100',
             'é', 'Ã©', 'a=b', 'a\\=b', '#e9', '#000000e9', '\0\0\0é', '#12', '\x12']
    subjects = [[[attribute(oid, text, tag)]] for text in texts for oid in (CN, EMAIL)
                for tag in (UTF8, TELETEX, BMP)]
    subjects += [[[attribute(CN, 'é', UNIVERSAL)]]]
    subjects += [[[org], [kafka]], [[kafka], [org]], [[org, kafka]], [[kafka], []], [[], [kafka]],
                 [[kafka], [], [org]], [[org], [attribute(CN, 'kafka\\')]]]
    subjects += [[[(POSTAL_ADDRESS, 48, der(UTF8, b'a') * n_lines)]] for n_lines in (1, 2)]
    arcs = [*range(66), 2**32 + 3, 2**63 + 3, 2**64 + 3]
    return subjects + [[[attribute(f'2.5.4.{arc}', 'kafka')]] for arc in arcs]


def is_supported(subject):
    """The exceptions are those of govfs-doors(8)."""
    def is_plain(oid, tag, value):
        if not value or max(map(int, oid.split('.'))) >= 2**64:
            return False  # GnuTLS may refuse the certificate
        if oid not in KEYWORDS or tag in (NUMERIC, UNIVERSAL):
            return True
        if re.search(rb'[\1-\37]', value) or value in (b'#e9', b'#000000e9'):
            return False
        return tag != BMP and (tag == UTF8 or value.isascii())
    if len(encode(subject)) > 700:
        return False  # two spellings in hex can exceed 3 KiB
    return all(rdn and all(is_plain(*a) for a in rdn) for rdn in subject)


def test_spellings():
    rng = random.Random(SEED)
    subjects = similar_subjects() + [random_subject(rng) for _ in range(COUNT)]
    found = [identities(subject) for subject in subjects]
    compared = [(s, names) for s, names in zip(subjects, found) if is_supported(s)]
    print(f'#\tseed {SEED}: {len(subjects)} subjects, {len(compared)} compared with Java')
    check('most subjects can be compared', len(compared) > len(subjects) / 2, True)
    wanted = java_names([subject for subject, _ in compared])
    check("a client has the identity that Java's X500Principal gives it",
          [(name, names) for name, (_, names) in zip(wanted, compared, strict=True)
           if name not in names], [])
    owners = collections.defaultdict(set)
    for subject, names in zip(subjects, found):
        for name in names:
            owners[name].add(meaning(subject))
    check('different subjects share no identity',
          {name: group for name, group in owners.items() if len(group) > 1}, {})


def test_old_identities():
    values = [(TELETEX, 'Müller', r'\#4dfc6c6c6572'), (UNIVERSAL, 'é', r'\#000000e9'),
              (UTF8, '#12', r'\#12'), (BMP, '#1234', r'\#1234'), (UTF8, '#e9x', r'\#e9x'),
              (BMP, '配置', '配置')]
    check('unusual values keep the identity that govfs 0.8.0 gave them',
          [identities([[attribute(CN, text, tag)]])[:1] for tag, text, _ in values],
          [[f'CN={spelling}'] for _, _, spelling in values])


def test_long_subject():
    client = connect([[attribute(TITLE, 't' * 1500)]])
    client.auth('anna:secret')
    client.create('/long', acl=[(31, 'auth', '')])
    check('a long subject leaves room for a login',
          [scheme for _, scheme, _ in client.acl('/long')], ['x509', 'digest'])


def test_acls():
    def can_read(client, path):
        try:
            return client.get(path)[0] == b'data'
        except Refused:
            return False
    owner, other = (connect([[attribute(CN, 'kafka')], [attribute(EMAIL, email, IA5)]])
                    for email in ('a@b', 'c@b'))
    openssl, java = 'emailAddress=a@b,CN=kafka', EMAIL + '=#1603614062,CN=kafka'
    for path, scheme, name in ('/o', 'x509', openssl), ('/j', 'x509', java), ('/a', 'auth', ''):
        owner.create(path, b'data', acl=[(31, scheme, name)])
        check(f'{scheme}:{name} admits only its owner',
              (can_read(owner, path), can_read(other, path)), (True, False))
    check('auth stores the spellings of both govfs 0.8.0 and ZooKeeper', owner.acl('/a'),
          [(31, 'x509', openssl), (31, 'x509', java)])


PUBLIC_KEY = subprocess.check_output(
    ['openssl', 'pkey', '-in', TMP / 'server.key', '-pubout', '-outform', 'DER'])
test_spellings()
test_old_identities()
test_long_subject()
test_acls()
print('done')
