# shellcheck shell=sh
# Checks of this machine for scripts/bootstrap, scripts/demo and scripts/lab, which source this file from the checkout's top directory.
# No check installs anything or asks for a password. A function named require_* exits with one sentence that gives the next step.

# This is `requires-python` of pyproject.toml, which cannot be read before a Python is found.
oldest_python=3.15
# The default Spark version needs this Java version.
oldest_java=17

stop() {
  echo "${0##*/}: $*" >&2
  exit 1
}

has() {
  command -v "$1" >/dev/null 2>&1
}

# require_linux SUBJECT: the subject is the start of the error, such as "the lab requires".
require_linux() {
  [ "$(uname -s)" = Linux ] ||
    stop "$1 Linux; from this machine, deploy to Linux hosts instead (see \"Deploy on your own hosts\" in README.md)."
}

require_usable_checkout() {
  # Ansible ignores ansible.cfg in a world-writable directory, unless ANSIBLE_CONFIG names the file.
  if [ -z "${ANSIBLE_CONFIG:-}" ] && [ -n "$(find . -prune -perm -0002)" ]; then
    stop "Ansible ignores ansible.cfg because $PWD is world-writable;" \
      "run \`chmod o-w .\`, or on WSL move the checkout from the Windows drive to your Linux home directory."
  fi
  link=collections/ansible_collections/spark_ha/standalone
  if [ ! -L "$link" ]; then
    stop "this checkout has lost its symbolic links, such as $link;" \
      "clone it again with \`git clone -c core.symlinks=true\`, on WSL into your Linux home directory."
  fi
}

# root_obstacle COMMAND...: prints why this user cannot become root with sudo, or nothing if there is no obstacle.
# The command must succeed if the caller can ask for a password.
root_obstacle() {
  if [ "$(id -u)" = 0 ]; then return 0; fi
  if ! has sudo; then
    echo "sudo is not installed"
  elif sudo -n true 2>/dev/null; then
    return 0
  elif LC_ALL=C sudo -nv 2>&1 | grep -q 'may not run sudo'; then
    echo "this user may not run sudo"
  elif ! "$@"; then
    echo "sudo needs a password, which can be entered only in a terminal"
  fi
}

# Succeeds on the Debian and Ubuntu releases whose default Java is older than 17.
has_old_default_java() {
  grep -Eqs '^(VERSION|UBUNTU)_CODENAME="?(buster|bullseye|focal|jammy)' /etc/os-release
}

jdk_package() {
  if has_old_default_java; then echo "openjdk-$oldest_java-jdk-headless"; else echo default-jdk-headless; fi
}

python_advice() {
  if [ "$(uname -s)" = Darwin ]; then echo "run \`brew install python@$oldest_python\`"
  else echo "install uv and run \`uv python install $oldest_python\`"
  fi
}

java_advice() {
  if has dnf; then echo "run \`sudo dnf install java-25-openjdk-devel\`"
  elif has zypper; then echo "run \`sudo zypper install java-25-openjdk-devel\`"
  elif has pacman; then echo "run \`sudo pacman -S jdk25-openjdk\`"
  elif has apt-get; then echo "run \`sudo apt-get install $(jdk_package)\`"
  else echo "install a JDK with this system's package manager"
  fi
}

# require_java PROGRAM: checks that java or javac is installed and new enough. As in Spark's scripts, JAVA_HOME takes precedence over PATH.
require_java() {
  program=$1
  if [ -n "${JAVA_HOME:-}" ]; then
    [ -x "$JAVA_HOME/bin/java" ] || stop "JAVA_HOME=$JAVA_HOME has no bin/java; unset it, or set it to a JDK $oldest_java or newer."
    if [ -x "$JAVA_HOME/bin/$1" ]; then program=$JAVA_HOME/bin/$1; fi
  fi
  fix="$(java_advice), or unpack a JDK anywhere and set JAVA_HOME to it"
  has "$program" || stop "Spark needs Java $oldest_java or newer, and $1 was not found; $fix."
  # The output contains, for example, `openjdk version "17.0.15"`, or `javac 1.8.0_392` for Java 8.
  version=$("$program" -version 2>&1 | sed -nE 's/^(javac |[a-z]+ version ")(1\.)?([0-9]+).*/\3/p')
  if [ -n "$version" ] && [ "$version" -lt "$oldest_java" ]; then
    if [ "$program" != "$1" ]; then fix="unset JAVA_HOME, or set it to a newer JDK"; fi
    stop "Spark needs Java $oldest_java or newer, and $(command -v "$program") is version $version; $fix."
  fi
}
