<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>govfs</groupId><artifactId>shardingsphere-4</artifactId><version>1</version>
  <parent>
    <groupId>govfs</groupId><artifactId>shardingsphere-example</artifactId><version>1</version>
    <relativePath>../../../examples/shardingsphere</relativePath>
  </parent>
  <!-- Old on purpose: this tests release 4.1, with its Nacos 1.1 client. -->
  <profiles>
    <profile>
      <id>zookeeper</id>
    </profile>
    <profile>
      <id>nacos</id>
      <dependencies>
        <dependency>
          <groupId>org.apache.shardingsphere</groupId>
          <artifactId>sharding-orchestration-center-nacos</artifactId>
          <version>4.1.0</version>
          <exclusions><exclusion> <!-- The other modules stay at 4.1.1. -->
            <groupId>org.apache.shardingsphere</groupId><artifactId>*</artifactId>
          </exclusion></exclusions>
        </dependency>
        <dependency>
          <groupId>com.alibaba.nacos</groupId>
          <artifactId>nacos-client</artifactId>
          <version>1.1.4</version>
        </dependency>
      </dependencies>
    </profile>
  </profiles>
</project>
