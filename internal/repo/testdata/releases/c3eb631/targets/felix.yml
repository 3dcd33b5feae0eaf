broker: felix://127.0.0.1:1
broker_admin: http://127.0.0.1:2
tenant: shop
namespace: eu
token_file: felix.token
tls_pin: 00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff
