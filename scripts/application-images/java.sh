# A Java service that reports the limits that its JVM has detected.
mkdir -p /usr/share/man/man1 /app
add openjdk-17-jre-headless
cat >/app/Limits.java <<'END'
import com.sun.management.OperatingSystemMXBean;
import com.sun.net.httpserver.HttpServer;
import java.lang.management.ManagementFactory;
import java.net.InetSocketAddress;

public class Limits {
  public static void main(String[] arguments) throws Exception {
    var system = ManagementFactory.getPlatformMXBean(OperatingSystemMXBean.class);
    var server = HttpServer.create(new InetSocketAddress(8080), 0);
    server.createContext("/", exchange -> {
      var runtime = Runtime.getRuntime();
      var body = String.format("{\"memory\": %d, \"heap\": %d, \"processors\": %d}",
          system.getTotalMemorySize(), runtime.maxMemory(), runtime.availableProcessors()).getBytes();
      exchange.sendResponseHeaders(200, body.length);
      exchange.getResponseBody().write(body);
      exchange.close();
    });
    server.start();
  }
}
END
java --module jdk.compiler/com.sun.tools.javac.Main /app/Limits.java
