// SPDX-License-Identifier: Apache-2.0
import java.io.FileInputStream;
import java.security.cert.*;
import java.util.List;
import java.util.Set;

/** Verifies the hierarchies of tests/e2e/certificates/certificates_long.sh, whose names are the arguments. ROOT,INTERMEDIATE,LEAF is a single chain. */
public class Verify {
    static CertificateFactory factory;

    static X509Certificate certificate(String name) throws Exception {
        try (var in = new FileInputStream(name + ".crt")) {
            return (X509Certificate) factory.generateCertificate(in);
        }
    }

    static CRL list(String name) throws Exception {
        try (var in = new FileInputStream(name + ".crl")) {
            return factory.generateCRL(in);
        }
    }

    static void validate(String name, String leaf) throws Exception {
        var parameters = new PKIXParameters(Set.of(new TrustAnchor(certificate(name), null)));
        parameters.addCertStore(CertStore.getInstance("Collection", new CollectionCertStoreParameters(List.of(list(name), list(name + "-sub")))));
        var path = factory.generateCertPath(List.of(certificate(name + leaf), certificate(name + "-sub")));
        CertPathValidator.getInstance("PKIX").validate(path, parameters);
    }

    static void validateChain(String[] chain) throws Exception {
        var parameters = new PKIXParameters(Set.of(new TrustAnchor(certificate(chain[0]), null)));
        parameters.setRevocationEnabled(false);
        var path = factory.generateCertPath(List.of(certificate(chain[2]), certificate(chain[1])));
        CertPathValidator.getInstance("PKIX").validate(path, parameters);
    }

    public static void main(String[] names) throws Exception {
        factory = CertificateFactory.getInstance("X.509");
        for (String name : names) {
            if (name.contains(",")) {
                validateChain(name.split(","));
                continue;
            }
            for (var own : List.of(certificate(name), certificate(name + "-self"))) {
                own.verify(own.getPublicKey());
            }
            for (String leaf : List.of("-server", "-client", "-code-signing")) {
                validate(name, leaf);
            }
            try {
                validate(name, "-revoked");
                throw new AssertionError(name + ": a revoked certificate was accepted");
            } catch (CertPathValidatorException e) {
                if (e.getReason() != CertPathValidatorException.BasicReason.REVOKED) {
                    throw e;
                }
            }
        }
    }
}
