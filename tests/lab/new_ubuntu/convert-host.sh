#!/bin/sh
# convert-host.sh ufw|firewalld PASSWORD: makes a Debian 13 lab host resemble a new Ubuntu 26.04 server with an active firewall.
set -eu
firewall=$1
password=$2
rust_programs=/usr/lib/cargo/bin

export DEBIAN_FRONTEND=noninteractive
apt-get -qq update
apt-get -qqy --no-install-recommends install sudo-rs rust-coreutils "$firewall" >/dev/null

# Ubuntu uses Rust's coreutils, except for cp, mv and rm.
for path in $(dpkg-query --listfiles coreutils | grep '^/usr/bin/'); do
  case ${path##*/} in cp | mv | rm) continue ;; esac
  replacement=$rust_programs/coreutils/${path##*/}
  if [ -e "$replacement" ]; then "$rust_programs/coreutils/ln" -sf "$replacement" "$path"; fi
done

# Ubuntu keeps the original sudo as sudo.ws.
mv /usr/bin/sudo /usr/bin/sudo.ws
chmod u+s $rust_programs/sudo
ln -s $rust_programs/sudo /usr/bin/sudo
ln -sf $rust_programs/visudo /usr/sbin/visudo

# Ubuntu's installer creates an administrator with a private home, whose sudo asks for a password.
echo 'admin ALL=(ALL:ALL) ALL' >/etc/sudoers.d/admin
echo "admin:$password" | chpasswd
chmod 0750 /home/admin

# Ubuntu's /var/log is writable for a group, and its host name resolves to a loopback address.
groupadd --system syslog
chgrp syslog /var/log
chmod 0775 /var/log
echo "127.0.1.1 $(uname -n)" >>/etc/hosts

if [ "$firewall" = ufw ]; then
  ufw allow 22/tcp
  ufw --force enable
else
  systemctl enable --now firewalld
fi
