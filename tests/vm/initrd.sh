#!/bin/sh
# Runs in a guest's root directory before the first boot, and writes /boot/virtio.img, which loads the driver of the guest's disk.
set -eu

mktirfs -o /boot/virtio.img --auto-modules no --microcode no --include-modules virtio_pci,virtio_blk "$(ls /lib/modules)"
