package io.github.coordd;

import java.net.InetSocketAddress;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Checks the settings as the Go client does. Errors never quote a value, which may be a misplaced
 * password.
 */
final class Settings {
  private static final String DEV_ENDPOINTS = "127.0.0.1:7379,127.0.0.1:7380,127.0.0.1:7381";
  private static final String ADVICE = "; percent-encode special characters in the password";
  private static final Map<String, String> URL_OPTIONS =
      Map.of("tls-ca", "tlsCa", "tls-cert", "clientCert", "tls-key", "clientKey");
  private static final String HOST = "(?<host>\\[[^\\[\\]\\s]+]|[^\\[\\]\\s:/?#@=\"']+)";
  private static final Pattern ADDRESS = Pattern.compile(HOST + "?:0*(?<port>[1-9]\\d{0,4})");
  // java.net.URI would refuse a host name with an underscore.
  private static final Pattern URL = Pattern.compile(
      "(?<scheme>[^:]+)://((?<user>[^:/?#\\s]*)(:(?<password>[^/?#\\s]*))?@)?" + HOST
          + "(:(?<port>\\d+)?)?(?<path>/[^?#]*)?(\\?(?<query>[^#]*))?#?");

  final List<InetSocketAddress> endpoints = new ArrayList<>();

  /** The arguments of AUTH, of which the last is the password. It is empty without a login. */
  final List<String> login;

  /** It is null without TLS. */
  final Tls tls;

  private final Map<String, Setting> given = new HashMap<>();
  private List<String> urlLogin = List.of();
  private Map<String, String> urlOptions = Map.of();
  private boolean usesTls;

  Settings(Map<String, String> arguments, Map<String, String> environment) {
    for (String name : "endpoints user password tls tlsCa clientCert clientKey".split(" ")) {
      String variable = "COORDD_" + name.replaceAll("[A-Z]", "_$0").toUpperCase(Locale.ROOT);
      boolean isArgument = arguments.containsKey(name) || arguments.containsKey("endpoints");
      String value = isArgument ? arguments.get(name) : environment.get(variable);
      given.put(name, new Setting(isArgument ? name : variable, value == null ? "" : value));
    }
    require(value("tls").matches("|[01tTfF]|true|True|TRUE|false|False|FALSE"), "tls",
        "the value must be true or false");
    usesTls = value("tls").matches("[1tT].*");
    if (!arguments.containsKey("endpoints")) {
      fill("endpoints", given.get("endpoints").source(), DEV_ENDPOINTS);
    }
    for (String part : value("endpoints").split(",")) {
      if (!part.isBlank()) {
        addEndpoint(part.contains("://") ? parseUrl(part.strip()) : part.strip());
      }
    }
    require(!endpoints.isEmpty(), "endpoints",
        "there is no address; give one such as redis://127.0.0.1:7379");
    login = login();
    usesTls |= !(value("tlsCa") + value("clientCert") + value("clientKey")).isEmpty();
    tls = usesTls ? new Tls(given.get("tlsCa"), given.get("clientCert"), given.get("clientKey"))
        : null;
  }

  /** Returns a note for the error of a refused login. */
  String loginAdvice() {
    return Setting.noteWhiteSpace("the user or the password", login);
  }

  private void addEndpoint(String text) {
    require(!text.contains("@"), "endpoints",
        "credentials need a URL of the form redis://USER:PASSWORD@HOST:PORT" + ADVICE);
    Matcher address = ADDRESS.matcher(text);
    require(address.matches() && Integer.parseInt(address.group("port")) <= 65_535, "endpoints",
        "address " + (endpoints.size() + 1) + " is not HOST:PORT with a port from 1 to 65535");
    String host = group(address, "host", "localhost").replaceAll("[\\[\\]]", "");
    endpoints.add(
        InetSocketAddress.createUnresolved(host, Integer.parseInt(address.group("port"))));
  }

  private String parseUrl(String text) {
    Matcher url = URL.matcher(text);
    require(url.matches() && !text.matches(".*%(?!\\p{XDigit}{2}).*"), "endpoints",
        "this is not a URL of the form redis://USER:PASSWORD@HOST:PORT" + ADVICE);
    boolean secure = url.group("scheme").equalsIgnoreCase("rediss");
    require(secure || url.group("scheme").equalsIgnoreCase("redis"), "endpoints",
        "a URL must begin with redis://, or with rediss:// for TLS");
    require(group(url, "path", "/").matches("/0?"), "endpoints", "the URL must have no database "
        + "other than 0. Native locks do not exclude keys in other databases, so remove the number "
        + "only if no program takes the same locks there" + ADVICE);
    usesTls |= secure;
    if (url.group("user") != null) {
      List<String> own = url.group("password") == null ? List.of(decode(url.group("user")))
          : List.of(decode(url.group("user")), decode(url.group("password")));
      require(urlLogin.isEmpty() || urlLogin.equals(own), "endpoints",
          "all URLs must have the same user and password");
      urlLogin = own;
    }
    if (!group(url, "query", "").isEmpty()) {
      parseOptions(url.group("query"));
      require(secure, "endpoints", "a URL with TLS options must begin with rediss://");
    }
    return decode(url.group("host")) + ":" + group(url, "port", "6379");
  }

  private void parseOptions(String query) {
    Map<String, String> own = new HashMap<>();
    for (String option : query.replace('+', ' ').split("&+")) {
      String[] pair = option.split("=", 2);
      require(option.matches("tls-(ca|cert|key)=[^;]+") && !own.containsKey(pair[0]), "endpoints",
          "the only options of a URL are tls-ca, tls-cert and tls-key, and each takes one path"
              + ADVICE);
      own.put(pair[0], decode(pair[1]));
      fill(URL_OPTIONS.get(pair[0]), pair[0] + " in " + given.get("endpoints").source(),
          own.get(pair[0]));
    }
    require(urlOptions.isEmpty() || urlOptions.equals(own), "endpoints",
        "all URLs with options must have the same options");
    urlOptions = own;
  }

  private List<String> login() {
    // The X of redis://X@HOST is the password, as in redis-cli, unless one is given separately.
    boolean hasUser = urlLogin.size() == 2 || !value("password").isEmpty();
    if (!urlLogin.isEmpty()) {
      fill("user", given.get("endpoints").source(), hasUser ? urlLogin.getFirst() : "");
      fill("password", given.get("endpoints").source(), urlLogin.getLast());
    }
    if (value("password").isEmpty()) {
      require(value("user").isEmpty(), "user", "a user needs a password");
      return List.of();
    }
    return List.of(value("user").isEmpty() ? "default" : value("user"), value("password"));
  }

  private String value(String name) {
    return given.get(name).value();
  }

  private void fill(String name, String source, String value) {
    if (value(name).isEmpty()) {
      given.put(name, new Setting(source, value));
    }
  }

  private void require(boolean valid, String name, String problem) {
    if (!valid) {
      throw new MisconfiguredException(given.get(name).source() + ": " + problem);
    }
  }

  private static String group(Matcher match, String name, String fallback) {
    return match.group(name) == null ? fallback : match.group(name);
  }

  private static String decode(String text) {
    return URLDecoder.decode(text.replace("+", "%2B"), StandardCharsets.UTF_8);
  }
}
