ringfort_test(unit_tls SOURCES credentials_test.cc secret_test.cc session_test.cc tokens_test.cc LINKS ringfort_tls)
