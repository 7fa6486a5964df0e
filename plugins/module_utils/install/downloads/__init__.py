"""Download, verify and pack software. The modules that use this code run on the controller."""
