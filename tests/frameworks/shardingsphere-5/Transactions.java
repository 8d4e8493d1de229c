import java.nio.file.*;
import java.sql.*;
import java.util.*;
import javax.sql.DataSource;
import org.apache.shardingsphere.database.connector.core.type.DatabaseType;
import org.apache.shardingsphere.driver.jdbc.core.connection.ShardingSphereConnection;
import org.apache.shardingsphere.transaction.api.TransactionType;
import org.apache.shardingsphere.transaction.config.TransactionRuleConfiguration;
import org.apache.shardingsphere.transaction.rule.TransactionRule;
import org.apache.shardingsphere.transaction.spi.ShardingSphereDistributedTransactionManager;

/**
 * Transactions NAME starts from NAME.yaml, and prints its transaction type and status when they
 * change.  A type in the file NAME.alter makes the call with which ALTER TRANSACTION RULE ends.
 */
public class Transactions {
    /** The rule "XA" needs a transaction manager to load.  The test runs no transaction. */
    public static class IdleXa implements ShardingSphereDistributedTransactionManager {
        public void init(Map<String, DatabaseType> types, Map<String, DataSource> all, String p) {}
        public String getType() { return "XA"; }
        public TransactionType getTransactionType() { return TransactionType.XA; }
        public boolean containsProviderType(String provider) { return true; }
        public boolean isInTransaction() { return false; }
        public Connection getConnection(String database, String source) { return null; }
        public void begin() {}
        public void begin(int timeout) {}
        public void commit(boolean rollbackOnly) {}
        public void rollback() {}
        public void close() {}
    }

    public static void main(String[] arguments) throws Exception {
        Path yaml = Path.of(arguments[0] + ".yaml"), order = Path.of(arguments[0] + ".alter");
        var manager = ((ShardingSphereConnection) DriverManager.getConnection(
            "jdbc:shardingsphere:absolutepath:" + yaml.toAbsolutePath())).getContextManager();
        var context = manager.getComputeNodeInstanceContext();
        var persist = manager.getPersistServiceFacade().getModeFacade().getMetaDataManagerService();
        System.out.println("id: " + context.getInstance().getMetaData().getId());
        for (String last = ""; ; Thread.sleep(500)) {
            if (Files.exists(order)) {
                persist.alterGlobalRuleConfiguration(
                    new TransactionRuleConfiguration(Files.readString(order).trim(), null,
                        new Properties()));
                Files.delete(order);
            }
            // ShardingSphere removes the old rule before it adds the new one.
            String state = manager.getMetaDataContexts().getMetaData().getGlobalRuleMetaData()
                .findSingleRule(TransactionRule.class).map(rule -> "" + rule.getDefaultType())
                .orElse("none") + " " + context.getInstance().getState().getCurrentState();
            if (!state.equals(last))
                System.out.println("state: " + state);
            last = state;
        }
    }
}
