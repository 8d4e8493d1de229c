# Turns a unit of the host's first cluster into the template for its other clusters, for example
# govfs.service into govfs@.service.  src/lib/rules/partitions.h has the same directories.
# The units stay enabled on a host that has left a partition.
s|^Description=.*|& (%i)\
ConditionPathExists=/var/lib/govfs.d/%i/identity|
/^\(After\|Wants\)=/s|govfs\.service|govfs@%i.service|
s|^StateDirectory=govfs$|StateDirectory=govfs.d/%i|
s|/var/backups/govfs|&.d/%i|
s|/gov backup|& --state /var/lib/govfs.d/%i|
s|/govfs-archive verify|& OPTIONS|
s|^ExecStart=.*/govfs-doors$|& OPTIONS|
s|govfsd --unmount|& OPTIONS|
s|^\(ExecStart=.*/govfsd\) .*|ExecStartPre=/bin/mkdir -p /gov.d\
\1 OPTIONS|
s|OPTIONS|-c /etc/govfs/clusters/%i.conf --state /var/lib/govfs.d/%i|
