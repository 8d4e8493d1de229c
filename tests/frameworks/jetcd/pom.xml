<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>govfs</groupId><artifactId>frameworks</artifactId><version>1</version></parent>
  <artifactId>jetcd</artifactId>
  <!-- 0.7.6 stands for the clients that older applications bundle. -->
  <profiles>
    <profile>
      <id>0.7.6</id>
      <dependencies>
        <dependency>
          <groupId>io.etcd</groupId>
          <artifactId>jetcd-core</artifactId>
          <version>0.7.6</version>
        </dependency>
      </dependencies>
    </profile>
    <profile>
      <id>0.8.7</id>
      <dependencies>
        <dependency>
          <groupId>io.etcd</groupId>
          <artifactId>jetcd-core</artifactId>
          <version>0.8.7</version>
        </dependency>
      </dependencies>
    </profile>
  </profiles>
</project>
