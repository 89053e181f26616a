package io.github.coordd;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotSame;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import javax.net.ssl.SSLServerSocket;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The keys come from the program openssl. */
class TlsTest {
  /** This is also the format that "coordd init" writes. */
  private static final String PKCS8_EC = "genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256";

  @TempDir Path directory;

  private void openssl(String arguments) throws Exception {
    Process process = new ProcessBuilder(("openssl " + arguments).split(" "))
        .directory(directory.toFile()).redirectErrorStream(true).start();
    String output = new String(process.getInputStream().readAllBytes());
    assertEquals(0, process.waitFor(), output);
  }

  private void makePair(String name, String keyCommand) throws Exception {
    openssl(keyCommand + " -out " + name + ".key");
    openssl("req -x509 -key " + name + ".key -out " + name + ".crt -subj /CN=" + name
        + " -addext subjectAltName=IP:127.0.0.1,DNS:node.test,DNS:stack_coordd");
  }

  private Tls tls(String authority, String certificate, String key) {
    return new Tls(new Setting("tlsCa", directory.resolve(authority).toString()),
        new Setting("clientCert", directory.resolve(certificate).toString()),
        new Setting("clientKey", directory.resolve(key).toString()));
  }

  /** Starts a node that requires the certificate of "client". */
  private FakeNode node() throws Exception {
    makePair("node", PKCS8_EC);
    var socket = (SSLServerSocket) tls("client.crt", "node.crt", "node.key").context()
        .getServerSocketFactory().createServerSocket(0, 50, InetAddress.getLoopbackAddress());
    socket.setNeedClientAuth(true);
    return new FakeNode(socket);
  }

  private void lock(String endpoint, String authority) throws InterruptedException {
    Locker.builder().endpoints(endpoint).tlsCa(directory.resolve(authority))
        .clientCert(directory.resolve("client.crt")).clientKey(directory.resolve("client.key"))
        .build().lock("a", Duration.ofSeconds(20)).close();
  }

  @ParameterizedTest
  @ValueSource(strings = {
      PKCS8_EC, "ecparam -genkey -name prime256v1", "ecparam -genkey -noout -name secp521r1",
      "genpkey -algorithm RSA", "genrsa -traditional", "genpkey -algorithm ED25519"})
  void logsInWithEachKindOfKey(String keyCommand) throws Exception {
    makePair("client", keyCommand);
    try (var node = node()) {
      lock(node.address(), "node.crt");
      assertEquals(1, node.count("SESSION.CLOSE"));
    }
  }

  @ParameterizedTest
  @CsvSource({"localhost, node.crt", "127.0.0.1, client.crt"})
  void refusesAnotherHostOrAuthority(String host, String authority) throws Exception {
    makePair("client", PKCS8_EC);
    try (var node = node()) {
      String endpoint = node.address().replace("127.0.0.1", host);
      assertThrows(MisconfiguredException.class, () -> lock(endpoint, authority));
      assertEquals(0, node.count("INFO"));
    }
  }

  @Test
  void refusedClientCertificateIsMisconfigured() throws Exception {
    makePair("client", PKCS8_EC);
    try (var node = node()) {
      makePair("client", PKCS8_EC);
      assertThrows(MisconfiguredException.class, () -> lock(node.address(), "node.crt"));
    }
  }

  @Test
  void readsOneFileWithEverythingAsWindowsSavesIt() throws Exception {
    makePair("client", PKCS8_EC);
    try (var node = node()) {
      var all = new StringBuilder(Character.toString(0xfeff));
      for (String name : new String[] {"client.key", "client.crt"}) {
        all.append(Files.readString(directory.resolve(name)).replace("\n", " \r\n") + "Note: é\n");
      }
      Files.writeString(directory.resolve("client.crt"), all);
      Files.writeString(directory.resolve("client.key"), all);
      Files.writeString(
          directory.resolve("bundle"), all + Files.readString(directory.resolve("node.crt")));
      lock(node.address(), "bundle");
      assertEquals(1, node.count("SESSION.CLOSE"));
    }
  }

  @ParameterizedTest
  @CsvSource({
      "a.key, a.crt, a.key, tlsCa", "a.crt, a.crt, b.key, does not belong",
      "a.crt, a.key, a.crt, no PEM certificate", "a.crt, a.crt, pkcs8.key, encrypted",
      "a.crt, a.crt, sec1.key, encrypted", "a.crt, a.crt, missing.key, missing.key"})
  void explainsUnusableFiles(String authority, String certificate, String key, String problem)
      throws Exception {
    makePair("a", PKCS8_EC);
    makePair("b", PKCS8_EC);
    openssl("pkey -in a.key -aes128 -passout pass:test -out pkcs8.key");
    openssl("ec -in a.key -aes128 -passout pass:test -out sec1.key");
    var error = assertThrows(MisconfiguredException.class, () -> tls(authority, certificate, key));
    assertTrue(error.getMessage().contains(problem), error.getMessage());
  }

  @Test
  void refusesDamagedAuthority() throws Exception {
    makePair("a", PKCS8_EC);
    Files.writeString(directory.resolve("bundle"), Files.readString(directory.resolve("a.crt"))
        + "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n");
    assertThrows(MisconfiguredException.class, () -> tls("bundle", "a.crt", "a.key"));
  }

  @ParameterizedTest
  @CsvSource({"node.test., true", "Stack_coordd, true", "stack_other, false", "a.node.test, false"})
  void checksHostNamesWithDotOrUnderscore(String host, boolean matches) throws Throwable {
    makePair("client", PKCS8_EC);
    try (var node = node()) {
      var engine = FakeNode.engine(Map.of("endpoints", node.address().replace("127.0.0.1", host),
          "tlsCa", directory + "/node.crt", "clientCert", directory + "/client.crt",
          "clientKey", directory + "/client.key"), Clock.SYSTEM);
      FakeNode.nodes(engine).resolver = _ -> InetAddress.getAllByName("127.0.0.1");
      var locker = new Locker(engine);
      if (matches) {
        locker.lock("a", Duration.ofSeconds(20)).close();
      } else {
        assertThrows(MisconfiguredException.class, () -> locker.lock("a", Duration.ofSeconds(20)));
      }
      assertEquals(matches, !node.requests.isEmpty());
    }
  }

  @Test
  void hidesKeyInPlaceOfPath() throws Exception {
    makePair("a", PKCS8_EC);
    String key = Files.readString(directory.resolve("a.key"));
    var error = assertThrows(MisconfiguredException.class, () -> tls("a.crt", "a.crt", key));
    assertFalse(error.getMessage().contains(key.lines().toList().get(1)), error.getMessage());
  }

  @Test
  void usesRenewedCertificateOnceItsKeyMatches() throws Exception {
    makePair("a", PKCS8_EC);
    Tls tls = tls("a.crt", "a.crt", "a.key");
    var first = tls.context();
    openssl(PKCS8_EC + " -out a.key");
    assertSame(first, tls.context());
    Files.delete(directory.resolve("a.crt"));
    assertSame(first, tls.context());
    makePair("a", PKCS8_EC);
    assertNotSame(first, tls.context());
  }
}
