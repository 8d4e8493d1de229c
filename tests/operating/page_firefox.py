"""Connects Selenium to Firefox through its own protocol, Marionette: Debian has no geckodriver."""
import json
import socket
import subprocess
import time
from pathlib import Path

from selenium import webdriver
from selenium.webdriver.common.keys import Keys
from selenium.webdriver.remote.file_detector import UselessFileDetector

COMMANDS = {
    'newSession': 'NewSession', 'get': 'Navigate', 'getCurrentUrl': 'GetCurrentURL',
    'w3cExecuteScript': 'ExecuteScript', 'w3cExecuteScriptAsync': 'ExecuteAsyncScript',
    'w3cGetActiveElement': 'GetActiveElement', 'clickElement': 'ElementClick',
    'clearElement': 'ElementClear', 'sendKeysToElement': 'ElementSendKeys',
}
# Without name resolution, Firefox reaches only the test's literal loopback addresses.
PREFERENCES = {'marionette.port': 0, 'network.dns.disabled': True, 'network.proxy.type': 0,
               'network.trr.mode': 5, 'ui.prefersReducedMotion': 1}


class Marionette:
    def __init__(self, profile):
        profile.mkdir()
        (profile / 'user.js').write_text(''.join(
            f'user_pref("{name}", {json.dumps(value)});\n' for name, value in PREFERENCES.items()))
        self.firefox = subprocess.Popen(
            ['env', f'HOME={profile}', 'firefox-esr', '--headless', '--marionette', '--no-remote',
             '--profile', profile], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        port, end = profile / 'MarionetteActivePort', time.monotonic() + 300
        while not (port.exists() and port.read_text()):
            if self.firefox.poll() is not None or time.monotonic() > end:
                self.close()
                raise RuntimeError('Firefox did not start')
            time.sleep(0.1)
        self.stream = socket.create_connection(('127.0.0.1', int(port.read_text()))).makefile('rwb')
        self.receive()  # the greeting

    def receive(self):
        length = b''
        while (digit := self.stream.read(1)).isdigit():
            length += digit
        return json.loads(self.stream.read(int(length)))

    def execute(self, command, parameters):
        if command == 'quit':
            return None  # Selenium calls close() next
        if command == 'sendKeysToElement':  # as in Chromium, a newline presses the Enter key
            parameters['text'] = parameters['text'].replace('\n', Keys.RETURN)
        name = COMMANDS.get(command, command[0].upper() + command[1:])
        message = json.dumps([0, 0, 'WebDriver:' + name,
                              {} if command == 'newSession' else parameters]).encode()
        self.stream.write(b'%d:%s' % (len(message), message))
        self.stream.flush()
        error, result = self.receive()[2:]
        if error:
            return {'status': 500, 'value': json.dumps({'value': error})}
        return result if isinstance(result, dict) and 'value' in result else {'value': result}

    def close(self):
        self.firefox.terminate()
        self.firefox.wait()


def start(profile):
    return webdriver.Remote(Marionette(Path(profile)), options=webdriver.FirefoxOptions(),
                            file_detector=UselessFileDetector())
