"""pod_spec.py MANIFEST DIR ROOT NETNS: prints the runc configuration for a manifest's pod.

DIR is named after the pod and holds its volumes.  Its parent holds hosts, image.json and
bucket, which is shared as /mnt.  The file NAMESPACE.env there has further variables,
and the directory NAMESPACE has the files of the Secrets.
"""
import json
import pathlib
import sys

import yaml

manifest, bundle, root, netns = map(pathlib.Path, sys.argv[1:])
workload = list(yaml.safe_load_all(manifest.read_text()))[-1]
namespace = workload["metadata"]["namespace"]
pod = workload["spec"]["template"]["spec"]
container = pod["containers"][0]
security = pod.get("securityContext", {}) | container["securityContext"]
image = json.loads((bundle.parent / "image.json").read_text())["OCIv1"]["config"]
privileged = security.get("privileged", False)

# A privileged pod gets only the capabilities that docs/containers.md lists for Docker.
capabilities = ["CAP_" + name for name in """SYS_ADMIN SYS_PTRACE DAC_READ_SEARCH LINUX_IMMUTABLE
    CHOWN DAC_OVERRIDE FOWNER KILL SETUID SETGID""".split() if privileged]
fuse = [{"type": "c", "major": 10, "minor": 229}] if privileged else []
variables = {v["name"]: v.get("value", bundle.name) for v in container["env"]}
variables.update(line.split("=", 1)
                 for line in (bundle.parent / f"{namespace}.env").read_text().splitlines())
namespaces = ["mount", "uts", "ipc"] + ([] if pod.get("hostPID") else ["pid"])


def bind(source, volume):
    shared = volume.get("mountPropagation") == "Bidirectional"
    return {"source": str(source), "destination": volume["mountPath"], "options": [
        "rbind", "rshared" if shared else "rprivate", "ro" if volume.get("readOnly") else "rw"]}


json.dump({
    "ociVersion": "1.0.2",
    "hostname": bundle.name,
    "root": {"path": str(root), "readonly": security.get("readOnlyRootFilesystem", False)},
    "process": {
        "args": image["Entrypoint"] + image["Cmd"],
        "env": image["Env"] + [f"{name}={value}" for name, value in variables.items() if value],
        "cwd": "/",
        "user": {"uid": security["runAsUser"], "gid": security["runAsGroup"]},
        "noNewPrivileges": not privileged,
        "capabilities": dict.fromkeys(["bounding", "effective", "permitted"], capabilities),
    },
    "mounts": [
        {"destination": "/proc", "type": "proc", "source": "proc"},
        {"destination": "/dev", "type": "tmpfs", "source": "dev"},
        bind(bundle.parent / "hosts", {"mountPath": "/etc/hosts"}),
        bind(bundle.parent / "bucket", {"mountPath": "/mnt"}),
        bind(bundle.parent / namespace, {"mountPath": "/etc/govfs", "readOnly": True}),
        bind("/dev/null", {"mountPath": "/etc/resolv.conf"}),
    ] + [bind(bundle / volume["name"], volume) for volume in container["volumeMounts"]
         if volume["mountPath"] != "/etc/govfs"],
    "linux": {
        "namespaces": [{"type": "network", "path": str(netns)}] + [{"type": n} for n in namespaces],
        "rootfsPropagation": "rshared" if privileged else "rprivate",
        "readonlyPaths": ["/proc/sys"],
        "devices": [device | {"path": "/dev/fuse"} for device in fuse],
        "resources": {"devices": [device | {"allow": True, "access": "rw"} for device in fuse]},
    },
}, sys.stdout)
