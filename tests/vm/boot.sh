#!/bin/sh
# boot.sh KERNEL INITRD DISK KERNEL_OPTIONS QEMU_OPTION...: boots a guest of make vm-test, with its console on standard output.
set -eu

kernel=$1 initrd=$2 disk=$3 options=$4
shift 4
# An NVMe disk would need no initrd, but QEMU 7.2's NVMe controller can stop responding, after which the guest's kernel disables the disk.
exec qemu-system-x86_64 "$@" -nodefaults -display none -serial stdio -no-reboot \
  -drive "file=$disk,format=raw,if=none,id=disk,cache=unsafe" -device virtio-blk-pci,drive=disk \
  -kernel "$kernel" -initrd "$initrd" \
  -append "root=/dev/vda rootwait rw console=ttyS0 loglevel=1 mitigations=off panic=-1 $options" </dev/null
