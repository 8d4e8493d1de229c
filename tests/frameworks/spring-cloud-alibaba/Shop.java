package shop;

import java.util.stream.Collectors;
import org.springframework.beans.factory.annotation.*;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.cloud.client.discovery.DiscoveryClient;
import org.springframework.cloud.client.loadbalancer.LoadBalanced;
import org.springframework.cloud.context.config.annotation.RefreshScope;
import org.springframework.context.annotation.Bean;
import org.springframework.web.bind.annotation.*;
import org.springframework.web.client.RestClient;

/** A service that shows its configuration, lists its peers and calls one of them. */
@SpringBootApplication
public class Shop {
    @Bean @LoadBalanced
    RestClient.Builder rest() { return RestClient.builder(); }

    @RestController @RefreshScope
    public static class Pages {
        @Value("${shop.pool:none}") String pool;
        @Value("${shared.text:none}") String text;
        @Value("${server.port}") String port;
        @Autowired DiscoveryClient discovery;
        @Autowired RestClient.Builder rest;

        @GetMapping("/config")
        public String config() { return pool + " " + text; }

        @GetMapping("/port")
        public String port() { return port; }

        @GetMapping("/call")
        public String call() {
            return rest.build().get().uri("http://shop/port").retrieve().body(String.class);
        }

        @GetMapping("/services")
        public String services() { return String.join(" ", discovery.getServices()); }

        @GetMapping("/peers")
        public String peers() {
            return discovery.getInstances("shop").stream().map(each -> "" + each.getPort())
                .sorted().collect(Collectors.joining(" "));
        }
    }

    public static void main(String[] args) { SpringApplication.run(Shop.class, args); }
}
