# For prove(1), when tests/run has it run all.  These do little else than wait for leases and
# timeouts: they have a lane of their own, one after the other, and all others the rest.
par:
  - seq:
    - '**/{lifetimes,lease,leases,registry,moving,gov,start_mount,commitpoints_refused}.t'
    - '**/{dotgov,wall,unknown,hosts_moved,hosts_net,hosts_blocked,rollout,standby,cut}.t'
    - '**/{steering,watchdog,ended,stuck,net}.t'
  - par: '**'
