# Encrypted, authenticated connections, and their certificates.
quorate_runtime_sources(authority.cpp bytes_bio.cpp certificate.cpp certificates.cpp credentials.cpp
                        failures.cpp identity.cpp openssl.cpp peer_rules.cpp session.cpp shared_secret.cpp
                        verification.cpp)
