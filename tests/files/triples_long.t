#!/usr/bin/env bash
# F6, F14: triples.t with 250 triples in each mode.
TRIPLES=250 exec "$(dirname "$0")/triples.t"
