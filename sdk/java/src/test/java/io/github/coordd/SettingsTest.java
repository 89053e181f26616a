package io.github.coordd;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class SettingsTest {
  private static String addresses(Settings settings) {
    return settings.endpoints.stream().map(e -> e.getHostString() + ":" + e.getPort())
        .collect(Collectors.joining(" "));
  }

  private static String refusal(Map<String, String> environment) {
    var error =
        assertThrows(MisconfiguredException.class, () -> new Settings(Map.of(), environment));
    assertNull(error.getCause());
    assertFalse(error.getMessage().contains("hunter2"), error.getMessage());
    return error.getMessage();
  }

  @Test
  void emptyVariablesSelectTheDevelopmentCluster() {
    var settings = new Settings(Map.of(), Map.of("COORDD_ENDPOINTS", "", "COORDD_TLS", ""));
    assertEquals("127.0.0.1:7379 127.0.0.1:7380 127.0.0.1:7381", addresses(settings));
    assertEquals(List.of(), settings.login);
    assertNull(settings.tls);
  }

  @ParameterizedTest
  @CsvSource(delimiter = '|', textBlock =
      """
      ' a:1 , b:65535,\r'                | a:1 b:65535     | ''
      [::1]:7379,:7380                   | ::1:7379 localhost:7380 | ''
      redis://my_db                      | my_db:6379      | ''
      REDIS://[::1]:7/0                  | ::1:7           | ''
      redis://secret@a:1/                | a:1             | default secret
      redis://:secret@a:1                | a:1             | default secret
      redis://app:p%2C%40+%C3%A9@a:1,b:2 | a:1 b:2         | app p,@+é
      redis://app:p@s:s@a:1              | a:1             | app p@s:s
      redis://u:p@a:1,redis://u:%70@b:2  | a:1 b:2         | u p
      """)
  void readsEndpoints(String endpoints, String addresses, String login) {
    var settings = new Settings(Map.of("endpoints", endpoints), Map.of());
    assertEquals(addresses, addresses(settings));
    assertEquals(login, String.join(" ", settings.login));
  }

  @ParameterizedTest
  @ValueSource(strings = {
      ",", "hunter2", "a:0", "a:65536", "a:123456789012", "::1:7379", "a:1 b:2", "\"a:1\"",
      "app:hunter2@a:1", "http://a:1", "redis://", "redis://a:x", "redis://a:1/1",
      "redis://app:hunter2#x@a:1", "redis://app:hunter2/x@a:1", "redis://app:hunter2%zz@a:1",
      "redis://app:hunter2,x@a:1", "redis://app:@a:1", "redis://u:hunter2@a,redis://u:other@b",
      "rediss://a?password=hunter2", "rediss://a?tls-ca=", "rediss://a?tls-ca=x&tls-ca=y",
      "redis://a?tls-ca=x", "rediss://a?tls-ca=x,rediss://b?tls-ca=y", "rediss://a?tls-ca=hunter2"})
  void refusesEndpointsWithoutQuotingThem(String endpoints) {
    assertTrue(refusal(Map.of("COORDD_ENDPOINTS", endpoints)).contains("COORDD_ENDPOINTS"));
  }

  @ParameterizedTest
  @CsvSource({
      "COORDD_TLS, yes", "COORDD_USER, app", "COORDD_CLIENT_KEY, key.pem",
      "COORDD_CLIENT_CERT, cert.pem", "COORDD_TLS_CA, /missing/ca.pem",
      "COORDD_TLS_CA, -----BEGIN hunter2"})
  void errorsNameTheVariable(String variable, String value) {
    assertTrue(refusal(Map.of(variable, value)).contains(variable));
  }

  @Test
  void argumentsOverrideVariablesWhichOverrideTheUrl() {
    var environment = Map.of("COORDD_ENDPOINTS", "redis://url:url@a:1", "COORDD_USER", "variable",
        "COORDD_PASSWORD", "variable", "COORDD_TLS", "1");
    var settings = new Settings(Map.of("password", "argument"), environment);
    assertEquals(List.of("variable", "argument"), settings.login);
    assertNotNull(settings.tls);
    assertNull(new Settings(Map.of("tls", "false"), environment).tls);
  }

  @Test
  void loneNameInUrlIsTheUserIfThereIsAnotherPassword() {
    var settings = new Settings(Map.of("endpoints", "rediss://app@a", "password", "p"), Map.of());
    assertEquals(List.of("app", "p"), settings.login);
    assertNotNull(settings.tls);
  }

  @Test
  void givenEndpointsGetNoPasswordFromTheEnvironment() {
    var settings = new Settings(
        Map.of("endpoints", "b:2"), Map.of("COORDD_PASSWORD", "p", "COORDD_TLS", "invalid"));
    assertEquals(List.of(), settings.login);
    assertNull(settings.tls);
  }

  @Test
  void sessionNameHasNoArgumentsOrSpecialCharacters() {
    assertEquals("h-st[7] app.jar", Program.name("hôst", 7, "/opt/app.jar --password=hunter2"));
    assertEquals(256, Program.name("host", 7, "x".repeat(300)).length());
  }
}
