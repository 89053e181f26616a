package io.github.coordd;

import java.io.FileInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.CertificateParsingException;
import java.security.cert.X509Certificate;
import java.util.Collection;
import java.util.List;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.TrustManagerFactory;

/** Makes TLS connections with the authorities and the client certificate of the settings. */
final class Tls {
  private static final char[] NO_PASSWORD = {};
  private static final int DNS_NAME = 2;

  private final Setting certificate;
  private final Setting key;
  private final TrustManagerFactory trust;
  private List<String> loadedPair;
  private SSLContext context;

  Tls(Setting authorities, Setting certificate, Setting key) {
    this.certificate = certificate;
    this.key = key;
    if (certificate.value().isEmpty() != key.value().isEmpty()) {
      throw new MisconfiguredException(
          certificate.source() + " and " + key.source() + " must be set together");
    }
    try {
      KeyStore store = null; // the JVM's trust store
      if (!authorities.value().isEmpty()) {
        store = emptyStore();
        for (Certificate authority : Pem.certificates(read(authorities))) {
          store.setCertificateEntry("authority" + store.size(), authority);
        }
      }
      trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
      trust.init(store);
    } catch (GeneralSecurityException | IOException | IllegalArgumentException e) {
      throw new MisconfiguredException(authorities.source() + ": " + e.getMessage());
    }
    context();
  }

  /** Returns the TLS of a connection. {@link #checkHost} must follow its handshake. */
  SSLEngine engine(String host, int port) {
    SSLEngine engine = context().createSSLEngine(withoutFinalDot(host), port);
    engine.setUseClientMode(true);
    if (!host.contains("_")) {
      SSLParameters parameters = engine.getSSLParameters();
      parameters.setEndpointIdentificationAlgorithm("HTTPS");
      engine.setSSLParameters(parameters);
    }
    return engine;
  }

  /** Compares a name with an underscore, which the JDK refuses, with the node's certificate. */
  static void checkHost(SSLEngine engine, String host) throws SSLException {
    if (!host.contains("_")) {
      return;
    }
    String name = withoutFinalDot(host);
    String wildcard = name.replaceFirst("^[^.]+\\.", "*.");
    try {
      var leaf = (X509Certificate) engine.getSession().getPeerCertificates()[0];
      Collection<List<?>> names = leaf.getSubjectAlternativeNames();
      if (names == null || names.stream().filter(entry -> entry.getFirst().equals(DNS_NAME))
          .map(entry -> entry.get(1).toString())
          .noneMatch(one -> one.equalsIgnoreCase(name) || one.equalsIgnoreCase(wildcard))) {
        throw new SSLException("the certificate of the node is not for " + name);
      }
    } catch (CertificateParsingException e) {
      throw new SSLException(e);
    }
  }

  private static String withoutFinalDot(String host) {
    return host.replaceFirst("\\.$", "");
  }

  /** Reads the client's files again. While they are not a valid pair, the last one is used. */
  synchronized SSLContext context() {
    try {
      List<String> pair = key.value().isEmpty() ? List.of() : List.of(read(certificate), read(key));
      if (!pair.equals(loadedPair)) {
        context = load(pair);
        loadedPair = pair;
      }
    } catch (MisconfiguredException e) {
      if (context == null) {
        throw e;
      }
    }
    return context;
  }

  private SSLContext load(List<String> pair) {
    try {
      KeyStore store = emptyStore();
      if (!pair.isEmpty()) {
        Certificate[] chain = Pem.certificates(pair.getFirst()).toArray(Certificate[]::new);
        var privateKey = Pem.privateKey(pair.getLast(), chain[0].getPublicKey());
        store.setKeyEntry("client", privateKey, NO_PASSWORD, chain);
      }
      var keys = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
      keys.init(store, NO_PASSWORD);
      SSLContext loaded = SSLContext.getInstance("TLS");
      loaded.init(keys.getKeyManagers(), trust.getTrustManagers(), null);
      return loaded;
    } catch (GeneralSecurityException | IOException | IllegalArgumentException e) {
      throw new MisconfiguredException(
          certificate.source() + " and " + key.source() + " cannot be used: " + e.getMessage());
    }
  }

  private static KeyStore emptyStore() throws GeneralSecurityException, IOException {
    KeyStore store = KeyStore.getInstance("JKS"); // PKCS12 would spend time on deriving a key
    store.load(null, null);
    return store;
  }

  private static String read(Setting file) {
    try (var in = new FileInputStream(file.value())) {
      return new String(in.readAllBytes(), StandardCharsets.ISO_8859_1);
    } catch (IOException e) {
      // The exception quotes the value, which may be a key that was given in place of a path.
      boolean isPath = file.value().matches("[\\w./\\\\:-]{1,250}\\.(pem|crt|key)");
      throw new MisconfiguredException(file.source() + " must be the path of a readable file"
          + (isPath ? ": " + e.getMessage() : " (the value is hidden because it may be a secret)")
          + Setting.noteWhiteSpace("the path", List.of(file.value())));
    }
  }
}
