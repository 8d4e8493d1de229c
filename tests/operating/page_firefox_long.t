#!/usr/bin/env bash
# The editor's cases of page_owner_long.t, in Firefox.
PAGE_BROWSER=firefox exec "$(dirname "$0")/page_owner_long.t" one_change refusals partial_saves \
    replaced_file typing_during_save editor_keys private_files template messages \
    conflict_without_history rejected_proposal
