package io.github.coordd;

import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;

/** Names this process, for those who look for the holder of a lock. */
final class Program {
  static final String NAME =
      name(host(), ProcessHandle.current().pid(), System.getProperty("sun.java.command", "java"));

  private Program() {}

  /** It keeps only the main class or the file name of the jar, because arguments may be secret. */
  static String name(String host, long pid, String command) {
    String program = command.split(" ", 2)[0].replaceAll(".*[/\\\\]", "");
    String name = (host + "[" + pid + "] " + program).replaceAll("[^ -~]", "-");
    return name.substring(0, Math.min(name.length(), 256));
  }

  private static String host() {
    Path kernel = Path.of("/proc/sys/kernel/hostname");
    try { // getLocalHost waits for a resolver, and fails if that does not know the name.
      return Files.exists(kernel) ? Files.readAllLines(kernel).getFirst()
          : InetAddress.getLocalHost().getHostName();
    } catch (IOException _) {
      return "unknown";
    }
  }
}
