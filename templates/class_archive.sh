# Ansible managed. Adds the class data archive to the JVM that Spark's bin/spark-class starts. It does nothing in any other script.
# spark-class has no extension point for the final command line, so this function replaces the exec in its last line.
# In POSIX mode, bash rejects a function with that name.
if [[ $0 -ef ${SPARK_HOME:-}/bin/spark-class && ! -o posix ]]; then
  exec() {
    local _spark_ha_here=${BASH_SOURCE[0]%/*} _spark_ha_command=()
    mapfile -d '' _spark_ha_command 2>/dev/null < <(
      printf '%s\0' "$@" | "$_spark_ha_here/python3" -I -S "$_spark_ha_here/class_archive.py" "${SPARK_HOME:-}" 2>/dev/null
    )
    # If the script failed, start the original command.
    [ -z "${_spark_ha_command[$# - 1]+set}" ] || set -- "${_spark_ha_command[@]}"
    builtin exec "$@"
  }
  # Spark reads spark-env.sh with "set -a", which would export the function to the job.
  export -nf exec
fi
