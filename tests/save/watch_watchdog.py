"""A watcher that uses Python's watchdog.  See watchers.py."""
import os
import sys

from watchdog.events import FileSystemEventHandler
from watchdog.observers import Observer

from watchers import digest_of_file


def reload(path):
    digest = digest_of_file(path) if path.endswith('.json') else None
    if digest is not None:
        print(digest, path, flush=True)


class Handler(FileSystemEventHandler):
    def on_created(self, event):
        reload(event.src_path)

    def on_modified(self, event):
        reload(event.src_path)

    def on_moved(self, event):
        reload(event.dest_path)


observer = Observer()
# Each scheduled path takes one of the user's 128 inotify instances, so watch the parents.
for parent in {os.path.dirname(directory) for directory in sys.argv[1:]}:
    observer.schedule(Handler(), parent, recursive=True)
observer.start()
print('ready', flush=True)
observer.join()
