#!/bin/sh
# O6, O7: fault_pairs.t with every pair of different faults.
exec "$(dirname "$0")/fault_pairs.t" all
