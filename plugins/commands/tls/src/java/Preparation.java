import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.Paths;
import java.security.GeneralSecurityException;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;

/**
 * Checks a node's new certificate, and writes each later version of its stores to a directory.
 * One file may serve as several stores, so each step builds on the versions of the steps before.
 */
final class Preparation {
    private final Map<String, Object> request;
    private final char[] password;
    private final List<X509Certificate> authorities;
    private final Identity identity;
    private final Map<String, Store> stores = new LinkedHashMap<>();
    private final List<Object> files = new ArrayList<>();

    /** The password may be null. */
    Preparation(Map<String, Object> request, char[] password) throws GeneralSecurityException, IOException, Refusal {
        this.request = request;
        this.password = password;
        try {
            authorities = new Pem((String) request.get("ca"), null).certificates;
        } catch (GeneralSecurityException | Refusal | RuntimeException error) {
            throw new Refusal("cannot use the file of --ca: " + Refusal.cause(error));
        }
        identity = new Identity(Documents.list(request.get("inputs")), password, authorities);
        Chains.checkDates(identity.chain);
    }

    Map<String, Object> run(List<Endpoint> endpoints) throws GeneralSecurityException, IOException, Refusal {
        Map<String, Object> result = new LinkedHashMap<>();
        for (Endpoint endpoint : endpoints) {
            if (endpoint.text("kind").equals("internode")) checkInternode(endpoint, result);
            else checkClient(endpoint, result);
        }
        for (Endpoint endpoint : endpoints) {
            if (endpoint.text("kind").equals("internode")) {
                stage("trust", endpoint, "truststore", store(endpoint, "truststore").trust(authorities));
                result.put("trusted", Chains.ids(store(endpoint, "truststore").anchors()));
            }
        }
        for (Endpoint endpoint : endpoints) {
            stage("key", endpoint, "keystore", store(endpoint, "keystore").replaceKeys(identity.key, identity.chain));
        }
        for (Endpoint endpoint : endpoints) {
            if (endpoint.flag("drops_old_ca") && !authorities.isEmpty()) {
                stage("distrust", endpoint, "truststore", store(endpoint, "truststore").trustOnly(authorities));
            }
        }
        if (password != null && endpoints.stream().anyMatch(endpoint -> endpoint.flag("is_new"))) {
            // The journal has this file's digest, so the random line keeps the password from being guessed.
            String text = UUID.randomUUID() + "\n" + new String(password);
            result.put("password_file", write("password", text.getBytes(StandardCharsets.UTF_8)));
        }
        result.put("certificate", Chains.describe(identity.chain));
        result.put("files", files);
        return result;
    }

    private Store store(Endpoint endpoint, String role) throws GeneralSecurityException, IOException, Refusal {
        String path = realPath(endpoint, role);
        if (!stores.containsKey(path)) {
            char[] own = password != null ? password : Endpoint.DEFAULT_PASSWORD.toCharArray();
            boolean isNew = endpoint.flag("is_new");
            stores.put(path, isNew ? new Store(endpoint.text("format"), endpoint.isPem() ? null : own) : endpoint.open(role));
        }
        return stores.get(path);
    }

    private static String realPath(Endpoint endpoint, String role) throws IOException {
        Path path = Paths.get(endpoint.text(role));
        return (Files.exists(path) ? path.toRealPath() : path).toString();
    }

    /** Returns the chain that the endpoint has now; null for a new one. */
    private List<X509Certificate> oldChain(Endpoint endpoint) throws GeneralSecurityException, Refusal {
        if (endpoint.flag("is_new")) return null;
        return Endpoint.chains(endpoint.open("keystore"), endpoint.text("keystore")).get(0);
    }

    private void checkNames(Endpoint endpoint) throws GeneralSecurityException, Refusal {
        if (Boolean.parseBoolean((String) request.get("ignore_names"))) return;
        List<X509Certificate> old = oldChain(endpoint);
        Names names = new Names(Documents.list(request.get("names")));
        names.check(identity.chain.get(0), old == null ? null : old.get(0), endpoint.text("checked_address"));
    }

    private X509Certificate requireAnchor(List<X509Certificate> trusted, String source) throws Refusal {
        X509Certificate anchor = Chains.anchor(identity.chain, trusted);
        if (anchor != null) return anchor;
        String issuer = identity.chain.get(identity.chain.size() - 1).getIssuerX500Principal().getName();
        String where = authorities.isEmpty() ? source + "; to change the CA, give --ca" : "a CA in the file of --ca";
        throw new Refusal("the certificate was issued by " + issuer + ", and not by " + where + "; if the issuer is an intermediate CA, add its certificate to the node's files");
    }

    private void checkInternode(Endpoint endpoint, Map<String, Object> result) throws GeneralSecurityException, IOException, Refusal {
        List<X509Certificate> trusted = authorities.isEmpty() ? store(endpoint, "truststore").anchors() : authorities;
        X509Certificate anchor = requireAnchor(trusted, "a CA in " + endpoint.text("truststore"));
        Chains.validate(identity.chain, anchor, endpoint.flag("requires_client_auth"));
        checkNames(endpoint);
        result.put("anchor", Chains.id(anchor));
        List<X509Certificate> old = oldChain(endpoint);
        if (old != null) result.put("old_certificate", Chains.describe(old));
    }

    /** The node cannot know what its clients trust, but they do trust its present certificate. */
    private void checkClient(Endpoint endpoint, Map<String, Object> result) throws GeneralSecurityException, IOException, Refusal {
        List<X509Certificate> old = oldChain(endpoint);
        List<X509Certificate> accepted = new ArrayList<>();
        if (old != null) {
            List<X509Certificate> known = new ArrayList<>(old);
            known.addAll(identity.chain);
            for (Store store : stores.values()) known.addAll(store.anchors());
            accepted = Chains.order(old.get(0), known);
        }
        X509Certificate anchor = requireAnchor(authorities.isEmpty() ? accepted : authorities, "the CA of the present certificate for clients");
        Chains.validate(identity.chain, anchor, false);
        checkNames(endpoint);
        result.put("changes_client_ca", old != null && Chains.anchor(identity.chain, accepted) == null);
    }

    private void stage(String step, Endpoint endpoint, String role, boolean hasChanged) throws GeneralSecurityException, IOException, Refusal {
        if (!hasChanged) return;
        if (!store(endpoint, role).canEncode()) {
            throw new Refusal("cannot change " + endpoint.text(role) + ": cassandra.yaml has no " + role + "_password");
        }
        Map<String, Object> file = new LinkedHashMap<>();
        file.put("step", step);
        file.put("kind", endpoint.text("kind"));
        file.put("path", realPath(endpoint, role));
        file.put("staged", write(step + "-" + files.size(), store(endpoint, role).encode()));
        files.add(file);
    }

    private String write(String name, byte[] bytes) throws IOException {
        return Files.write(Paths.get((String) request.get("directory"), name), bytes).toString();
    }
}
