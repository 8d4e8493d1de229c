import java.io.File;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.StringJoiner;
import javax.sql.DataSource;
import org.apache.shardingsphere.shardingjdbc.orchestration.api.yaml.YamlOrchestrationShardingDataSourceFactory;

/**
 * An application that uses ShardingSphere-JDBC, and knows nothing of govfs.  Its argument is
 * ShardingSphere's YAML file.  It keeps querying orders 1 to 4, and prints the databases that
 * answer whenever they change, for example "routing: ds1 ds0 ds1 ds0".
 */
public class Instance {
    public static void main(String[] arguments) throws Exception {
        for (String name : new String[] {"ds0", "ds1", "ds2"})
            createDatabase(name);
        DataSource source =
            YamlOrchestrationShardingDataSourceFactory.createDataSource(new File(arguments[0]));
        for (String last = ""; ; Thread.sleep(500)) {
            StringJoiner routing = new StringJoiner(" ");
            for (int order = 1; order <= 4; order++)
                routing.add(query(source, order));
            if (!routing.toString().equals(last))
                System.out.println("routing: " + routing);
            last = routing.toString();
        }
    }

    /** Each database has every order, with its own name in it, so an answer shows the route. */
    static void createDatabase(String name) throws SQLException {
        String url = "jdbc:h2:mem:" + name + ";DB_CLOSE_DELAY=-1";
        try (Connection connection = DriverManager.getConnection(url, "sa", "secret")) {
            connection.createStatement().execute("create table orders (id int, source varchar) "
                + "as select x, '" + name + "' from system_range(1, 4)");
        }
    }

    /** A disabled instance returns no rows.  A query can also fail while a rule is replaced. */
    static String query(DataSource source, int order) {
        try (Connection connection = source.getConnection();
             ResultSet rows = connection.createStatement()
                 .executeQuery("select source from orders where id = " + order)) {
            return rows != null && rows.next() ? rows.getString(1) : "-";
        } catch (SQLException | RuntimeException e) {
            e.printStackTrace();
            return "error";
        }
    }
}
