/* Damage to the certificate of a cluster's authority. */
#include "security/authority.h"

#include <gnutls/gnutls.h>

#include "hive/certificate.h"
#include "tests/lib/unit.h"

static bool is_damaged(const gnutls_datum_t *der)
{
    gnutls_datum_t pem;
    assert_int_equal(gnutls_pem_base64_encode2("CERTIFICATE", der, &pem), 0);
    bool result = authority_is_damaged((const char *)pem.data);
    gnutls_free(pem.data);
    return result;
}

TEST(a_flipped_bit_is_found_in_every_byte)
{
    struct hive_buffer key = {0}, text = {0};
    hive_key_create(&key);
    hive_authority_create(key.data, &text);
    gnutls_datum_t pem = {(unsigned char *)text.data, (unsigned)text.size}, der;
    assert_int_equal(gnutls_pem_base64_decode2("CERTIFICATE", &pem, &der), 0);
    assert_false(is_damaged(&der));
    for (unsigned i = 0; i < der.size; i++) {
        der.data[i] ^= 1;
        if (!is_damaged(&der))
            fail_msg("byte %u of %u in %s", i, der.size, text.data);
        der.data[i] ^= 1;
    }
    gnutls_free(der.data);
    hive_buffer_finish(&key);
    hive_buffer_finish(&text);
}
