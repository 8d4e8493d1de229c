"""Parses the files that promotion.js prints, and compares their settings with the expected ones."""
import configparser
import json
import re
import sys
from xml.etree import ElementTree

import yaml


def parse_ini(text):
    parser = configparser.ConfigParser()
    parser.read_string(text)
    return {name: dict(parser[name]) for name in parser.sections()}


def parse_xml(text):
    return {section.get('name'): {one.tag: one.text for one in section}
            for section in ElementTree.fromstring(text)}


def parse_nginx(text):
    return {name: dict(re.findall(r'(\w+) (\w+);', block))
            for name, block in re.findall(r'upstream (\S+) {(.*?)}', text, re.DOTALL)}


PARSERS = {'ini': parse_ini, 'yaml': yaml.safe_load, 'json': json.loads, 'xml': parse_xml,
           'nginx': parse_nginx}

results = json.load(sys.stdin)
for result in results:
    got = {name: {key: value for key, value in section.items() if key != 'end'}
           for name, section in PARSERS[result['format']](result['text']).items() if name != 'end'}
    assert got == result['want'], result
assert len(results) > 300, 'too few promotions'
print(*sorted({result['format'] for result in results}))
