/** Names the cause of a TLS error. */

/** An alert is the server's word about our certificate; any other code is ours about the server's. */
export const explainTls = (
  { address }: { readonly address: string },
  code = "",
  caAdvice = "give its CA with --tls-ca"
): string | undefined => {
  if (code.includes("ALERT_CERTIFICATE_EXPIRED"))
    return `${address} refuses the client certificate as expired or not yet valid; renew it, or correct the server's clock`
  if (/ALERT_.*(CERTIFICATE|UNKNOWN_CA|HANDSHAKE_FAILURE)/.test(code))
    return `${address} requires a client certificate that it trusts; give one with --tls-cert and --tls-key, or check the CA, expiry and clientAuth usage of yours`
  if (code === "CERT_NOT_YET_VALID") return `the certificate of ${address} is not valid yet; check the clocks`
  if (code === "INVALID_PURPOSE") return `the certificate of ${address} is not for servers; issue one with serverAuth`
  if (code === "ERR_TLS_CERT_ALTNAME_INVALID")
    return `the certificate of ${address} is for another host; use a name or address that it lists`
  if (code === "CERT_HAS_EXPIRED") return `the certificate of ${address} has expired, or its CA has; renew it`
  return /CERT|SIGNATURE/.test(code) ? `the certificate of ${address} is not trusted (${code}); ${caAdvice}` : undefined
}

/** The remedy for an agent's TLS error, by the words of OpenSSL or Go. Undefined if they name no cause. */
export const tlsRemedy = (detail: string): string | undefined => {
  if (/alert.certificate.expired/i.test(detail)) return "renew Coterie's client certificate, which has expired"
  if (/expired/i.test(detail)) return "renew the expired certificate"
  if (/altname|is valid for|IP SANs/i.test(detail)) return "issue a certificate that names this address"
  if (/alert.unknown.ca/i.test(detail))
    return "Coterie's client certificate is from another CA than the engine trusts; the engine reads its CA file when it starts"
  return /unable.to.(verify|get)|self.signed|signature.failure/i.test(detail)
    ? "the engine's certificate is from another CA than Coterie trusts; replace it, or add its CA to Coterie's CA file"
    : undefined
}
