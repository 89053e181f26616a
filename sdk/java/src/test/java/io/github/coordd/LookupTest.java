package io.github.coordd;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.io.File;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.net.spi.InetAddressResolver;
import java.net.spi.InetAddressResolverProvider;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@Timeout(60)
class LookupTest {
  private static final InetAddress[] LOOPBACK = {InetAddress.getLoopbackAddress()};

  /** This fails if a JDK begins to ignore the case in its cache. */
  @Test
  void findsNewAddressDespiteTheCacheOfTheJvm(@TempDir Path folder) throws Exception {
    Path services = Files.createDirectories(folder.resolve("META-INF/services"));
    Files.writeString(
        services.resolve(InetAddressResolverProvider.class.getName()), Moving.class.getName());
    Process child = new ProcessBuilder(
        Path.of(System.getProperty("java.home"), "bin", "java").toString(), "-cp",
        folder + File.pathSeparator + System.getProperty("java.class.path"),
        Moving.class.getName()).start();
    assertEquals(List.of("unknown", "127.0.0.1", "127.0.0.2"), child.inputReader().readAllLines());
  }

  @ParameterizedTest
  @CsvSource({"db-1, 4", "Coordd.test., 1024", "a-long-name.coordd.test, 1024", "fe80::a, 1"})
  void usesEachSpellingBeforeItRepeatsOne(String host, int spellings) throws Exception {
    var lookup = new Lookup(host);
    List<String> asked = new ArrayList<>();
    for (int i = 0; i < spellings; i++) {
      lookup.run(name -> {
        asked.add(name);
        return LOOPBACK;
      });
    }
    assertEquals(spellings, Set.copyOf(asked).size());
    assertEquals(List.of(), asked.stream().filter(name -> !name.equalsIgnoreCase(host)).toList());
  }

  @Test
  void sourceThatKnowsOnlyTheGivenSpellingStillWorks() throws Exception {
    Lookup.Resolver exact = name -> {
      if (!name.equals("node.test")) {
        throw new UnknownHostException(name);
      }
      return LOOPBACK;
    };
    var known = new Lookup("node.test");
    var unknown = new Lookup("other.test");
    for (int i = 0; i < 2; i++) {
      assertEquals(List.of(LOOPBACK), known.run(exact));
      assertEquals("other.test",
          assertThrows(UnknownHostException.class, () -> unknown.run(exact)).getMessage());
    }
  }

  /** Is the name server of its JVM, and prints the newest address of a name that moves. */
  public static final class Moving extends InetAddressResolverProvider
      implements InetAddressResolver {
    private static String address;

    public static void main(String[] arguments) {
      var lookup = new Lookup("node.test");
      for (String next : List.of("", "127.0.0.1", "127.0.0.2")) {
        address = next;
        try {
          System.out.println(lookup.run(InetAddress::getAllByName).getLast().getHostAddress());
        } catch (UnknownHostException _) {
          System.out.println("unknown");
        }
      }
    }

    @Override
    public InetAddressResolver get(Configuration configuration) {
      return this;
    }

    @Override
    public String name() {
      return "moving";
    }

    @Override
    public Stream<InetAddress> lookupByName(String host, LookupPolicy policy) {
      return address.isEmpty() ? Stream.empty() : Stream.of(InetAddress.ofLiteral(address));
    }

    @Override
    public String lookupByAddress(byte[] bytes) throws UnknownHostException {
      throw new UnknownHostException();
    }
  }
}
