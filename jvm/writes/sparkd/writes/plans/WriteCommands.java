package sparkd.writes.plans;

import java.io.IOException;
import java.util.List;
import org.apache.spark.sql.SaveMode;
import org.apache.spark.sql.SparkSession;
import org.apache.spark.sql.catalyst.TableIdentifier;
import org.apache.spark.sql.catalyst.analysis.ResolvedIdentifier;
import org.apache.spark.sql.catalyst.catalog.CatalogTable;
import org.apache.spark.sql.catalyst.expressions.Literal;
import org.apache.spark.sql.catalyst.plans.logical.AppendData;
import org.apache.spark.sql.catalyst.plans.logical.DeleteFromTable;
import org.apache.spark.sql.catalyst.plans.logical.LogicalPlan;
import org.apache.spark.sql.catalyst.plans.logical.OverwriteByExpression;
import org.apache.spark.sql.catalyst.plans.logical.OverwritePartitionsDynamic;
import org.apache.spark.sql.catalyst.plans.logical.ReplaceTableAsSelect;
import org.apache.spark.sql.catalyst.plans.logical.RowLevelWrite;
import org.apache.spark.sql.catalyst.plans.logical.V2CreateTableAsSelectPlan;
import org.apache.spark.sql.catalyst.plans.logical.V2WriteCommand;
import org.apache.spark.sql.catalyst.util.CaseInsensitiveMap;
import org.apache.spark.sql.catalyst.util.CaseInsensitiveMap$;
import org.apache.spark.sql.connector.catalog.StagedTable;
import org.apache.spark.sql.connector.catalog.Table;
import org.apache.spark.sql.connector.catalog.TableCatalog;
import org.apache.spark.sql.execution.command.CreateDataSourceTableAsSelectCommand;
import org.apache.spark.sql.execution.command.LoadDataCommand;
import org.apache.spark.sql.execution.datasources.InsertIntoDataSourceCommand;
import org.apache.spark.sql.execution.datasources.InsertIntoHadoopFsRelationCommand;
import org.apache.spark.sql.execution.datasources.LogicalRelation;
import org.apache.spark.sql.execution.datasources.SaveIntoDataSourceCommand;
import org.apache.spark.sql.execution.datasources.jdbc.JDBCRelation;
import org.apache.spark.sql.execution.datasources.noop.NoopTable$;
import org.apache.spark.sql.execution.datasources.v2.DataSourceV2Relation;
import scala.Option;
import scala.collection.immutable.Map;
import scala.collection.immutable.Map$;
import sparkd.common.Scala;
import sparkd.writes.plans.Write.Effect;

/** Describes the batch writes of Spark SQL. Hive and Delta Lake are optional, so their commands are recognized by name. */
public final class WriteCommands {
    private static final CaseInsensitiveMap<String> NO_OPTIONS = ignoreCase(Map$.MODULE$.empty());
    /** With one of these options, Delta Lake's overwrite keeps a part of the table. */
    private static final List<String> PARTIAL_OVERWRITE_OPTIONS = List.of("replaceWhere", "replaceOn", "replaceUsing");
    private static final String DELTA_DYNAMIC_OVERWRITE = "DeltaDynamicPartitionOverwriteCommand";
    private static final String TRANSACTION_OPTION = "txnAppId";
    private static final String TRANSACTION_PROPERTY = "spark.databricks.delta.write.txnAppId";

    private final SparkSession session;

    private WriteCommands(SparkSession session) {
        this.session = session;
    }

    /** Returns the write of an analyzed command. Returns null if the node changes no rows, or if another command describes its write. */
    public static Write describe(SparkSession session, LogicalPlan node) throws IOException {
        return new WriteCommands(session).describe(node);
    }

    private Write describe(LogicalPlan node) throws IOException {
        if (node instanceof InsertIntoHadoopFsRelationCommand insert) {
            return FileWrites.describe(insert);
        }
        if (node instanceof CreateDataSourceTableAsSelectCommand create) {
            return describeTableFromQuery(create.table(), create.mode(), create.query());
        }
        if (node instanceof SaveIntoDataSourceCommand save) {
            return describeSave(save);
        }
        if (node instanceof InsertIntoDataSourceCommand insert) {
            return describeInsert(insert);
        }
        if (node instanceof V2WriteCommand write) {
            return describeTableWrite(write);
        }
        if (node instanceof V2CreateTableAsSelectPlan create) {
            return describeTableFromQuery(create);
        }
        if (node instanceof DeleteFromTable delete) {
            Target target = targetOf(delete.table());
            return rowChange(target, !Sources.subqueryReads(delete, target));
        }
        if (node instanceof LoadDataCommand load) {
            return rowChange(Target.ofTable(tableMetadata(load.table())), load.isOverwrite());
        }
        return DataSourceWrites.isDelta(node) ? describeDeltaCommand(node) : describeHiveCommand(node);
    }

    private Write describeHiveCommand(LogicalPlan node) throws IOException {
        if (node.nodeName().equals("CreateHiveTableAsSelectCommand")) {
            return describeTableFromQuery(Scala.call(node, "tableDesc"), Scala.call(node, "mode"), Scala.call(node, "query"));
        }
        if (!node.nodeName().equals("InsertIntoHiveTable")) {
            return null;
        }
        Target target = Target.ofTable(Scala.<CatalogTable>call(node, "table"));
        if (!Scala.<Boolean>call(node, "overwrite")) {
            return rowChange(target, false);
        }
        boolean replacesAll = Scala.<Map<?, ?>>call(node, "partition").isEmpty();
        return overwrite(target, Scala.call(node, "query"), NO_OPTIONS, replacesAll);
    }

    private Write describeDeltaCommand(LogicalPlan node) throws IOException {
        switch (node.nodeName()) {
            case "DeleteCommand", "UpdateCommand", "MergeIntoCommand": {
                Target target = targetOf(Scala.call(node, "target"));
                return rowChange(target, RowChanges.isRepeatableInDelta(node, target));
            }
            case "DeltaInsertReplaceOnOrUsingCommand":
                return overwrite(Target.ofUnnamedTable(Scala.call(node, "deltaTable")), Scala.call(node, "query"), NO_OPTIONS, false);
            case "CreateDeltaTableCommand": {
                Option<LogicalPlan> query = Scala.call(node, "query");
                return query.isEmpty() ? null : describeTableFromQuery(Scala.call(node, "table"), Scala.call(node, "mode"), query.get());
            }
            default:
                return null;
        }
    }

    private Write describeTableFromQuery(CatalogTable table, SaveMode mode, LogicalPlan query) throws IOException {
        if (FileWrites.hasFileFormat(session, table)) {
            return FileWrites.describeCreation(session, table, mode);
        }
        Target target = Target.ofTable(table);
        CaseInsensitiveMap<String> options = ignoreCase(table.storage().properties());
        return mode == SaveMode.Overwrite ? overwrite(target, query, options, true) : append(target, options, false);
    }

    private Write describeTableFromQuery(V2CreateTableAsSelectPlan create) throws IOException {
        ResolvedIdentifier name = (ResolvedIdentifier) create.name();
        CaseInsensitiveMap<String> options = ignoreCase(Scala.call(create, "writeOptions"));
        if (!(create instanceof ReplaceTableAsSelect)) {
            Option<String> provider = Scala.call(Scala.call(create, "tableSpec"), "provider");
            boolean isDelta = provider.exists("delta"::equalsIgnoreCase);
            return append(Target.ofTable(name.catalog(), name.identifier(), null), options, isDelta);
        }
        // The query may read the existing table by its path.
        TableCatalog catalog = (TableCatalog) name.catalog();
        Table existing = catalog.tableExists(name.identifier()) ? Scala.call(catalog, "loadTable", name.identifier()) : null;
        return overwrite(Target.ofTable(catalog, name.identifier(), existing), create.query(), options, true);
    }

    private Write describeSave(SaveIntoDataSourceCommand save) throws IOException {
        CaseInsensitiveMap<String> options = ignoreCase(save.options());
        Target target = DataSourceWrites.targetOf(save.dataSource(), options);
        if (save.mode() == SaveMode.Overwrite && !DataSourceWrites.readsOwnTarget(save.query(), save.dataSource(), options)) {
            return overwrite(target, save.query(), options, true);
        }
        return append(target, options, DataSourceWrites.isDelta(save.dataSource()));
    }

    private Write describeInsert(InsertIntoDataSourceCommand insert) throws IOException {
        LogicalRelation table = insert.logicalRelation();
        CaseInsensitiveMap<String> options = table.relation() instanceof JDBCRelation jdbc ? jdbc.jdbcOptions().parameters() : NO_OPTIONS;
        Target target = options.contains("dbtable") ? DataSourceWrites.jdbcTarget(options) : targetOf(table);
        if (insert.overwrite() && !DataSourceWrites.readsOwnTarget(insert.query(), table.relation(), options)) {
            return overwrite(target, insert.query(), NO_OPTIONS, true);
        }
        return rowChange(target, false);
    }

    private Write describeTableWrite(V2WriteCommand write) throws IOException {
        if (write instanceof RowLevelWrite change) {
            Target target = targetOf((LogicalPlan) change.originalTable());
            return rowChange(target, RowChanges.isRepeatable(change, target));
        }
        Table table = write.table() instanceof DataSourceV2Relation relation ? relation.table() : null;
        // The write to a staged table is a step of CREATE or REPLACE TABLE AS SELECT.
        if (table instanceof NoopTable$ || table instanceof StagedTable) {
            return null;
        }
        Target target = targetOf((LogicalPlan) write.table());
        if (write instanceof AppendData append) {
            return append(target, ignoreCase(append.writeOptions()), table != null && DataSourceWrites.isDelta(table));
        }
        if (write instanceof OverwriteByExpression overwrite) {
            boolean replacesAll = overwrite.deleteExpr().equals(Literal.TrueLiteral());
            return overwrite(target, write.query(), ignoreCase(overwrite.writeOptions()), replacesAll);
        }
        if (write instanceof OverwritePartitionsDynamic || write.getClass().getSimpleName().equals(DELTA_DYNAMIC_OVERWRITE)) {
            return overwrite(target, write.query(), ignoreCase(Scala.call(write, "writeOptions")), false);
        }
        return rowChange(target, false);
    }

    private Write append(Target target, CaseInsensitiveMap<String> options, boolean isDelta) {
        boolean hasTransaction = options.contains(TRANSACTION_OPTION) || session.sessionState().conf().contains(TRANSACTION_PROPERTY);
        return new Write(target, isDelta && hasTransaction ? Effect.TRANSACTION : Effect.UNREPEATABLE, options, null);
    }

    /** `replacesAll` is false if the command itself selects a part of the target. */
    private Write overwrite(Target target, LogicalPlan query, CaseInsensitiveMap<String> options, boolean replacesAll) throws IOException {
        if (Sources.reads(query, target)) {
            return new Write(target, Effect.UNREPEATABLE, options, null);
        }
        return new Write(target, replacesAll && !selectsPart(options) ? Effect.REPLACES_ALL : Effect.REPEATABLE, options, null);
    }

    private boolean selectsPart(CaseInsensitiveMap<String> options) {
        String sessionMode = session.sessionState().conf().getConfString("spark.sql.sources.partitionOverwriteMode");
        String mode = options.contains("partitionOverwriteMode") ? options.get("partitionOverwriteMode").get() : sessionMode;
        return mode.equalsIgnoreCase("dynamic") || PARTIAL_OVERWRITE_OPTIONS.stream().anyMatch(options::contains);
    }

    private static Write rowChange(Target target, boolean isRepeatable) {
        return new Write(target, isRepeatable ? Effect.REPEATABLE : Effect.UNREPEATABLE, NO_OPTIONS, null);
    }

    /** Returns the target of a plan that reads one table. */
    private static Target targetOf(LogicalPlan table) throws IOException {
        for (LogicalPlan leaf : Sources.leavesOf(table)) {
            List<Target> targets = Sources.targetsOf(leaf);
            if (!targets.isEmpty()) {
                return targets.get(0);
            }
        }
        return new Target("a table of an unknown data source", null, null);
    }

    private CatalogTable tableMetadata(TableIdentifier name) {
        return Scala.call(session.sessionState().catalog(), "getTableMetadata", name);
    }

    public static CaseInsensitiveMap<String> ignoreCase(Map<String, String> options) {
        return CaseInsensitiveMap$.MODULE$.apply(options);
    }
}
