// A watcher that uses Java's WatchService.  See watchers.py.
import java.io.IOException;
import java.nio.file.*;
import java.security.MessageDigest;
import java.util.HexFormat;

public class Watch {
    public static void main(String[] directories) throws Exception {
        WatchService service = FileSystems.getDefault().newWatchService();
        for (String directory : directories)
            Path.of(directory).register(service, StandardWatchEventKinds.ENTRY_CREATE,
                StandardWatchEventKinds.ENTRY_MODIFY);
        System.out.println("ready");
        while (true) {
            WatchKey key = service.take();
            for (WatchEvent<?> event : key.pollEvents())
                reload(((Path) key.watchable()).resolve((Path) event.context()));
            key.reset();
        }
    }

    static void reload(Path file) throws Exception {
        if (!file.toString().endsWith(".json"))
            return;
        try {
            byte[] digest = MessageDigest.getInstance("MD5").digest(Files.readAllBytes(file));
            System.out.println(HexFormat.of().formatHex(digest) + " " + file);
        } catch (IOException unreadable) {
            // A program keeps its configuration.
        }
    }
}
