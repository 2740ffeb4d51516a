using System.Net;
using Microsoft.AspNetCore.Http;
using Microsoft.Net.Http.Headers;
using Paxi.Actors.Configuration;

namespace Paxi.Node.HttpCommon;

/// <summary>
/// Protects against cross-site requests from a web page to replicas that the browser can reach and the page's author
/// cannot. Access control may be off, and the original Paxi framework makes changes with GET, which a page can send
/// with just an image. Browsers are recognized by <c>Sec-Fetch-Site</c> or <c>Origin</c>, which a page cannot omit or
/// change. Older browsers, and requests to a name without TLS, are recognized by the user agent. Programs send none of
/// these, so curl, Paxi's client and <c>paxi</c> are not affected. A program that calls itself Mozilla, as PowerShell
/// does, can use POST.
/// <list type="bullet">
/// <item>
/// Host names: a request without credentials is refused under a name that is not the replica's own. Under such a name,
/// a page can appear to be same-origin: its author points the name first to their own server and then to the replica
/// (DNS rebinding). That does not work with HTTPS. Such a page can replace the user agent and add the headers of a
/// proxy, and its GET has no origin. So the rule applies to every caller at a loopback address, and to every GET that
/// administers. Elsewhere, programs use the names of services and load balancers, so it applies only to requests with a
/// header that browsers send.
/// </item>
/// <item>
/// Members and faults: a browser's GET is always refused. A POST is refused from a cross-site page, or under a name
/// that is not the replica's own.
/// </item>
/// <item>
/// Keys: a cross-site POST is refused if browsers send it without a preflight request. PUT, DELETE and JSON need a
/// preflight with OPTIONS, which is not allowed here; a proxy that allows it was configured to.
/// </item>
/// <item>
/// A certificate, which a browser presents automatically, is ignored on a cross-site request; see
/// <see cref="AccessGuard.Identify"/>.
/// </item>
/// </list>
/// Apart from that, browsers hide cross-origin responses from a page, and no response here can be mistaken for one of
/// our pages; see <see cref="Answers.Protect"/>.
/// </summary>
/// <param name="names">The hosts by which the replicas are known.</param>
internal sealed class BrowserGuard(IEnumerable<string> names)
{
    private const string Site = "Sec-Fetch-Site";
    private const string Mode = "Sec-Fetch-Mode";

    /// <summary>The content types that a form or a script can send without a preflight request.</summary>
    private static readonly string[] SimpleContentTypes =
        ["application/x-www-form-urlencoded", "multipart/form-data", "text/plain"];

    /// <summary>
    /// The content types that a browser posts automatically to an address that a page names, with or without
    /// identifying the page.
    /// </summary>
    private static readonly string[] Reports =
        [
            "text/ping", "application/csp-report", "application/reports+json", "application/xss-auditor-report",
            "application/expect-ct-report+json",
        ];

    private readonly HashSet<string> _names =
        new(names.Select(static name => name.TrimEnd('.')), StringComparer.OrdinalIgnoreCase);

    public static BrowserGuard Of(PaxiSettings settings) => new(settings.Replicas
        .SelectMany(static replica => new[] { replica.Remote.Host, replica.Rest?.IdnHost, replica.Etcd?.IdnHost })
        .OfType<string>());

    /// <summary>Why this request may not change the members or inject faults; null if it may.</summary>
    public string? RefuseChange(HttpRequest request)
    {
        if (!IsBrowser(request))
        {
            return null;
        }

        if (HttpMethods.IsGet(request.Method))
        {
            return "a browser cannot make changes with GET, because any page can send such a request; use paxi, curl, "
                + "or POST";
        }

        return IsForeignPage(request) ? "a page of another site cannot make changes; use paxi or curl"
            : IsKnown(HostOf(request)) || IsOwnPageOverHttps(request) ? null
            : "a browser cannot make changes through a host name that is not in the configuration; "
                + "use the replica's address, paxi or curl";
    }

    /// <summary>Why a request without credentials may come from DNS rebinding; null if it cannot.</summary>
    /// <param name="administers">Whether the request changes the cluster, or reads a journal.</param>
    public string? RefuseHost(HttpRequest request, bool administers = false)
    {
        var host = HostOf(request);
        if (IsKnown(host) || request.IsHttps || IsOwnPageOverHttps(request))
        {
            return null;
        }

        // A page's GET has no origin. But a browser sends this header to such a name only over HTTPS.
        if (request.Headers.ContainsKey(Site) && LocalCallers.FindProxyHeader(request) is not null)
        {
            return null;
        }

        return MayBeFromPage(request, administers)
            ? "a request without credentials cannot use a host name that is not in the configuration, because a web "
                + "page could send it; use the replica's address, HTTPS or a token, or let your proxy replace Host"
            : null;
    }

    /// <summary>Why this POST may not write; null when it may.</summary>
    public static string? RefuseWrite(HttpRequest request) =>
        (IsForeignPage(request) && IsSimpleRequest(request))
        || (IsBrowser(request) && IsOneOf(Reports, request.ContentType))
        ? "a page of another site cannot write; use paxi or curl, or a proxy that allows the site to PUT"
        : null;

    private static bool MayBeFromPage(HttpRequest request, bool administers)
    {
        if (IsBrowser(request))
        {
            return true;
        }

        // Browsers use HTTP/2 only with TLS.
        if (HttpProtocol.IsHttp2(request.Protocol))
        {
            return false;
        }

        if (request.HttpContext.Connection.LocalIpAddress is { } own && IsLoopback(own))
        {
            return true;
        }

        // With any other method, a browser adds the origin.
        if (!Answers.IsGetOrHead(request.Method))
        {
            return false;
        }

        // A page can change the language, but not omit it. Node.js also sends one, with a header that no page can set.
        return administers
            || (request.Headers.ContainsKey(HeaderNames.AcceptLanguage) && !request.Headers.ContainsKey(Mode));
    }

    /// <summary>A port on all addresses sees those of IPv4 in their IPv6 form.</summary>
    private static bool IsLoopback(IPAddress address) =>
        IPAddress.IsLoopback(address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address);

    /// <summary>Unlike <see cref="HttpRequest.Host"/>, it does not decode Punycode, which can fail.</summary>
    private static string HostOf(HttpRequest request) =>
        new HostString(request.Headers.Host.ToString()).Host.TrimEnd('.');

    private static bool IsBrowser(HttpRequest request) =>
        request.Headers.ContainsKey(Site)
        || request.Headers.Origin.Count > 0
        || request.Headers.UserAgent.ToString().StartsWith("Mozilla/", StringComparison.OrdinalIgnoreCase);

    /// <summary>
    /// Uses the browser's own header if it is present. Otherwise the page's origin must be the requested host.
    /// </summary>
    public static bool IsForeignPage(HttpRequest request)
    {
        if (request.Headers.TryGetValue(Site, out var site))
        {
            return site.ToString() is not ("same-origin" or "none");
        }

        var origin = request.Headers.Origin.ToString();
        return origin.Length > 0 && !origin.EndsWith($"://{request.Host.Value}", StringComparison.OrdinalIgnoreCase);
    }

    /// <summary>
    /// As behind a proxy that terminates TLS. Such a name cannot be rebound: the browser has checked that whoever
    /// received this request has a certificate for it.
    /// </summary>
    private static bool IsOwnPageOverHttps(HttpRequest request) =>
        request.Headers[Site] == "same-origin"
        && request.Headers.Origin.ToString().StartsWith("https://", StringComparison.Ordinal);

    private static bool IsSimpleRequest(HttpRequest request) =>
        string.IsNullOrWhiteSpace(request.ContentType) || IsOneOf(SimpleContentTypes, request.ContentType)
        || request.Headers[Mode].ToString() is not ("" or "cors");

    private static bool IsOneOf(string[] types, string? type) =>
        type is not null && types.Contains(type.Split(';', ',')[0].Trim(), StringComparer.OrdinalIgnoreCase);

    private bool IsKnown(string host) => _names.Contains(host) || !IsInPublicDns(host);

    /// <summary>Only a name for which a public DNS server can answer can be rebound.</summary>
    private static bool IsInPublicDns(string host)
    {
        if (!host.Contains('.', StringComparison.Ordinal) || IPAddress.IsValid(host.AsSpan().Trim("[]")))
        {
            return false;
        }

        // These domains are reserved. A container reaches its machine as host.docker.internal.
        return !host.EndsWith(".localhost", StringComparison.OrdinalIgnoreCase)
            && !host.EndsWith(".internal", StringComparison.OrdinalIgnoreCase);
    }
}
