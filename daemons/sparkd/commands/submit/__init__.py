"""`sparkd submit`: its options, its files, and the description that it sends."""
