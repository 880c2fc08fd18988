import java.net.InetAddress;
import java.net.UnknownHostException;
import java.security.GeneralSecurityException;
import java.security.cert.X509Certificate;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Checks that a certificate is for this node. */
final class Names {
    private static final Pattern COMMON_NAME = Pattern.compile("(?:^|,)CN=([^,+]*)");
    private static final int DNS_NAME = 2;
    private static final int IP_ADDRESS = 7;

    private final Set<String> own = new TreeSet<>();

    Names(List<Object> names) {
        for (Object name : names) own.add(normalize((String) name));
    }

    private static String normalize(String name) {
        try {
            // The brackets rule out a lookup.
            if (name.contains(":")) return InetAddress.getByName("[" + name + "]").getHostAddress();
        } catch (UnknownHostException noAddress) {
            return name;
        }
        return name.toLowerCase(Locale.ROOT);
    }

    /** Returns the alternative names. The common name counts only if there are none. */
    private static Set<String> namesOf(X509Certificate certificate) throws GeneralSecurityException {
        Set<String> names = new TreeSet<>();
        Collection<List<?>> alternatives = certificate.getSubjectAlternativeNames();
        if (alternatives != null) {
            for (List<?> entry : alternatives) {
                int type = (Integer) entry.get(0);
                if (type == DNS_NAME || type == IP_ADDRESS) names.add(normalize((String) entry.get(1)));
            }
        }
        Matcher common = COMMON_NAME.matcher(certificate.getSubjectX500Principal().getName());
        if (names.isEmpty() && common.find()) names.add(normalize(common.group(1)));
        return names;
    }

    private Set<String> coveredBy(X509Certificate certificate) throws GeneralSecurityException {
        Set<String> covered = new TreeSet<>();
        Set<String> names = namesOf(certificate);
        for (String name : own) {
            if (names.contains(name) || names.contains(name.replaceFirst("^[^.]*", "*"))) covered.add(name);
        }
        return covered;
    }

    /**
     * A replacement must keep each of the node's names that the old certificate has, since clients
     * may check any of them. A first certificate needs one name, and the address if peers check it.
     */
    void check(X509Certificate certificate, X509Certificate old, String checkedAddress) throws GeneralSecurityException, Refusal {
        Set<String> covered = coveredBy(certificate);
        Set<String> missing = old == null ? new TreeSet<String>() : coveredBy(old);
        if (old == null && checkedAddress != null) missing.add(normalize(checkedAddress));
        missing.removeAll(covered);
        String subject = "the certificate is for " + String.join(", ", namesOf(certificate));
        String wayOut = "; if nobody checks names, add --ignore-names";
        if (!missing.isEmpty()) throw new Refusal(subject + ", and lacks " + String.join(", ", missing) + wayOut);
        if (old == null && covered.isEmpty()) {
            throw new Refusal(subject + ", but this node is " + String.join(", ", own) + wayOut);
        }
    }
}
