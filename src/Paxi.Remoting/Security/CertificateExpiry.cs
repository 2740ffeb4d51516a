using System.Security.Cryptography.X509Certificates;

namespace Paxi.Actors.Security;

/// <summary>When a certificate of <c>paxi.tls</c> expires.</summary>
/// <param name="Setting">The key in <c>paxi.tls</c> of its file: <c>certificate</c> or <c>authority</c>.</param>
/// <param name="Subject">Its distinguished name.</param>
/// <param name="NotAfter">The end of its validity period.</param>
/// <param name="WarnAfter">
/// When it should have been replaced: 30 days before the end, or when a fifth of its validity period is left,
/// whichever is later. Tools that renew certificates usually do so earlier.
/// </param>
internal sealed record CertificateExpiry(
    string Setting, string Subject, DateTimeOffset NotAfter, DateTimeOffset WarnAfter)
{
    private static readonly TimeSpan MaxWarningPeriod = TimeSpan.FromDays(30);

    internal static CertificateExpiry Of(string setting, X509Certificate2 certificate)
    {
        var end = certificate.NotAfter.ToUniversalTime();
        var fifth = (end - certificate.NotBefore.ToUniversalTime()) / 5;
        var notice = TimeSpan.FromTicks(Math.Clamp(fifth.Ticks, 0, MaxWarningPeriod.Ticks));
        return new CertificateExpiry(setting, Refused.Line(certificate.Subject), end, end - notice);
    }
}
