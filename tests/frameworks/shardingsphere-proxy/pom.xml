<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>govfs</groupId><artifactId>frameworks</artifactId><version>1</version></parent>
  <artifactId>shardingsphere-proxy</artifactId>
  <!-- Old on purpose: 5.1 keeps all rules of a schema in one file, and bundles jetcd 0.5. -->
  <dependencies>
    <dependency>
      <groupId>org.apache.shardingsphere</groupId>
      <artifactId>shardingsphere-proxy-bootstrap</artifactId>
      <version>5.1.0</version>
    </dependency>
  </dependencies>
</project>
