// SPDX-License-Identifier: Apache-2.0
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.security.Provider;
import java.security.Security;
import java.util.Collections;

/** Loads the first token as a key store, and lists its keys: java LoadKeyStore MODULE PIN_FILE */
public class LoadKeyStore {
    public static void main(String[] args) throws Exception {
        Provider provider = Security.getProvider("SunPKCS11").configure("--name=ringkeep\nlibrary=" + args[0]);
        KeyStore store = KeyStore.getInstance("PKCS11", provider);
        store.load(null, Files.readString(Path.of(args[1])).strip().toCharArray());
        for (String alias : Collections.list(store.aliases())) {
            if (store.isKeyEntry(alias)) {
                System.out.println("key " + alias);
            }
        }
    }
}
