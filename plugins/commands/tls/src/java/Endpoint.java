import java.io.IOException;
import java.security.GeneralSecurityException;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** One use of TLS on this node. The plugin describes it, and only the passwords are read here. */
final class Endpoint {
    /** Cassandra's password before 4.1, if none is set. */
    static final String DEFAULT_PASSWORD = "cassandra";

    private final Map<String, Object> facts;
    private final Map<String, Object> options;

    Endpoint(Object facts, Map<String, Object> yaml) {
        this.facts = Documents.map(facts);
        options = Documents.map(yaml.get(text("section")));
    }

    String text(String name) {
        return (String) facts.get(name);
    }

    boolean flag(String name) {
        return Boolean.parseBoolean(text(name));
    }

    boolean isPem() {
        return text("format").equals("PEM");
    }

    /** Opens "keystore" or "truststore". */
    Store open(String role) throws Refusal {
        String prefix = role.equals("keystore") && text("kind").equals("outbound") ? "outbound_" : "";
        Object password = options.get(prefix + role + "_password");
        if (isPem()) {
            Object parameters = Documents.map(options.get("ssl_context_factory")).get("parameters");
            Object ofKey = Documents.map(parameters).get(prefix + "private_key_password");
            password = role.equals("truststore") ? null : ofKey != null ? ofKey : password;
            if ("".equals(password)) password = null;
        } else if (role.equals("truststore") && (password == null || password.equals(""))) {
            try {
                return Store.read(text(role), text("format"), DEFAULT_PASSWORD.toCharArray());
            } catch (Refusal otherPassword) {
                // From 4.1, Cassandra reads such a truststore without checking its password.
                password = null;
            }
        } else if (password == null) {
            password = DEFAULT_PASSWORD;
        }
        return Store.read(text(role), text("format"), password == null ? null : ((String) password).toCharArray());
    }

    /** Returns the chains of a keystore. */
    static List<List<X509Certificate>> chains(Store keys, String path) throws GeneralSecurityException, Refusal {
        List<List<X509Certificate>> chains = new ArrayList<>();
        for (String alias : keys.keyAliases()) {
            try {
                keys.key(alias);
            } catch (java.security.UnrecoverableKeyException error) {
                throw new Refusal("a key in " + path + " has another password than the store");
            }
            chains.add(keys.chain(alias));
        }
        if (chains.isEmpty()) throw new Refusal(path + " has no private key");
        return chains;
    }

    /** Describes the stores, and what the running Cassandra serves. Peers are connected to as well. */
    Map<String, Object> inspect(List<Object> peers) throws GeneralSecurityException, IOException {
        Map<String, Object> result = new LinkedHashMap<>();
        Store keys = null;
        List<X509Certificate> trusted = null;
        List<List<X509Certificate>> chains = new ArrayList<>();
        try {
            if (text("keystore") != null) {
                Store opened = open("keystore");
                chains = chains(opened, text("keystore"));
                keys = opened;
                if (flag("uses_truststore")) trusted = open("truststore").anchors();
            }
        } catch (Refusal refusal) {
            result.put("store_problem", refusal.getMessage());
        }
        List<X509Certificate> chain = chains.isEmpty() ? null : chains.get(0);
        if (text("host") != null) {
            int port = Integer.parseInt(text("port"));
            Handshake own = new Handshake(text("host"), port, keys, null);
            if (own.served != null) result.put("served", Chains.describe(own.served));
            for (List<X509Certificate> other : chains) {
                if (own.served != null && other.get(0).equals(own.served.get(0))) chain = other;
            }
            String problem = own.problem;
            for (Object peer : peers) {
                if (problem == null && trusted != null && text("kind").equals("internode")) {
                    problem = new Handshake((String) peer, port, keys, trusted).problem;
                }
            }
            result.put("handshake_problem", problem);
        }
        if (chain != null) result.put("stored", Chains.describe(chain));
        if (trusted != null) {
            X509Certificate anchor = Chains.anchor(chain, trusted);
            if (anchor != null) result.put("anchor", Chains.describe(Collections.singletonList(anchor)));
            result.put("trusted", Chains.ids(trusted));
        }
        return result;
    }
}
