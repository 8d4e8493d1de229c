# The first instance publishes this configuration, and the second one loads it from govfs.
dataSources:
  ds0: !!com.zaxxer.hikari.HikariDataSource
    {driverClassName: org.h2.Driver, jdbcUrl: 'jdbc:h2:mem:ds0',
    username: sa, password: secret, maximumPoolSize: 1}
  ds1: !!com.zaxxer.hikari.HikariDataSource
    {driverClassName: org.h2.Driver, jdbcUrl: 'jdbc:h2:mem:ds1',
    username: sa, password: secret, maximumPoolSize: 1}
  ds2: !!com.zaxxer.hikari.HikariDataSource
    {driverClassName: org.h2.Driver, jdbcUrl: 'jdbc:h2:mem:ds2',
    username: sa, password: secret, maximumPoolSize: 1}
shardingRule:
  tables:
    orders:
      actualDataNodes: ds${0..2}.orders
      databaseStrategy:
        inline: {shardingColumn: id, algorithmExpression: 'ds${id % 2}'}
