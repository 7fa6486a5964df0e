"""The checks that decide whether a drill passed."""
