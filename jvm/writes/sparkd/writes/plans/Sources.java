package sparkd.writes.plans;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.apache.hadoop.fs.Path;
import org.apache.spark.sql.catalyst.catalog.HiveTableRelation;
import org.apache.spark.sql.catalyst.plans.logical.LogicalPlan;
import org.apache.spark.sql.connector.write.RowLevelOperationTable;
import org.apache.spark.sql.execution.datasources.FileIndex;
import org.apache.spark.sql.execution.datasources.HadoopFsRelation;
import org.apache.spark.sql.execution.datasources.LogicalRelation;
import org.apache.spark.sql.execution.datasources.v2.DataSourceV2Relation;
import org.apache.spark.sql.execution.datasources.v2.FileTable;
import sparkd.common.Scala;

/**
 * Finds the tables and directories that an analyzed query reads.
 *
 * Filters are ignored. The listed files would not be enough, because the next attempt also lists the files that this attempt writes.
 */
public final class Sources {
    private Sources() {}

    /** Returns whether a query may read rows of a target. */
    public static boolean reads(LogicalPlan query, Target target) throws IOException {
        return anyOverlaps(leavesOf(query), target);
    }

    /** Returns whether a subquery in a command's own expressions may read rows of a target. */
    static boolean subqueryReads(LogicalPlan command, Target target) throws IOException {
        return anyOverlaps(leavesOfSubqueries(command), target);
    }

    /** Returns the relations of a query and of its subqueries. Views and cached DataFrames are still complete in an analyzed plan. */
    static List<LogicalPlan> leavesOf(LogicalPlan query) {
        List<LogicalPlan> leaves = new ArrayList<>();
        for (LogicalPlan node : Scala.nodesOf(query)) {
            if (node instanceof LogicalRelation || node instanceof HiveTableRelation || node instanceof DataSourceV2Relation) {
                leaves.add(node);
            }
            leaves.addAll(leavesOfSubqueries(node));
        }
        return leaves;
    }

    private static List<LogicalPlan> leavesOfSubqueries(LogicalPlan node) {
        List<LogicalPlan> leaves = new ArrayList<>();
        for (LogicalPlan subquery : Scala.<LogicalPlan>callForList(node, "subqueries")) {
            leaves.addAll(leavesOf(subquery));
        }
        return leaves;
    }

    private static boolean anyOverlaps(List<LogicalPlan> leaves, Target target) throws IOException {
        for (LogicalPlan leaf : leaves) {
            if (targetsOf(leaf).stream().anyMatch(target::overlaps)) {
                return true;
            }
        }
        return false;
    }

    /** Returns the table and the directories of a relation. */
    static List<Target> targetsOf(LogicalPlan leaf) throws IOException {
        List<Target> targets = new ArrayList<>();
        if (leaf instanceof HiveTableRelation relation) {
            targets.add(Target.ofTable(relation.tableMeta()));
        } else if (leaf instanceof LogicalRelation relation) {
            if (relation.catalogTable().isDefined()) {
                targets.add(Target.ofTable(relation.catalogTable().get()));
            }
            if (relation.relation() instanceof HadoopFsRelation files) {
                targets.addAll(rootsOf(files.location()));
            }
        } else if (leaf instanceof DataSourceV2Relation relation) {
            if (relation.table() instanceof FileTable files) {
                targets.addAll(rootsOf(files.fileIndex()));
            } else if (!(relation.table() instanceof RowLevelOperationTable)) {
                // Through a RowLevelOperationTable, an UPDATE or MERGE reads the rows that it changes. RowChanges inspects their use.
                targets.add(Target.ofRelation(relation));
            }
        }
        return targets;
    }

    private static List<Target> rootsOf(FileIndex index) throws IOException {
        List<Target> roots = new ArrayList<>();
        for (Path root : Scala.<Path>callForList(index, "rootPaths")) {
            roots.add(Target.ofPath(root));
        }
        return roots;
    }
}
