/**
 * Protects the rows of DataFrame and SQL writes that fail, overlap or run again. docs/reference/writes.md has the rules.
 *
 * No submission names a class of this jar. Hadoop loads Activation and Spark loads Checks through META-INF/services. Activation selects the
 * committers and file systems, and Checks passes each analyzed plan to the packages below.
 *
 * plans       Finds a command's target, and decides whether the command can be repeated. It changes nothing.
 * repetition  Records each unrepeatable write before it becomes visible. The leader does not repeat an attempt that has such a record.
 * staging     Gives each write of files its own staging directory, and deletes an overwrite's old files only in the commit.
 * streams     Rejects a stream whose next run would not find its checkpoint.
 *
 * A write of files passes through these steps: Checks, CommitProtocol.deleteWithJob, CommitProtocol.setupJob, Staging.startIfApplicable,
 * the tasks, CommitProtocol.commitJob and Staging.commit. The tasks use stock classes, so executors work without this jar.
 *
 * ExclusiveLocalFs and the package sparkd.s3 keep two drivers from committing the same version of a log, such as Delta Lake's.
 */
package sparkd.writes;
