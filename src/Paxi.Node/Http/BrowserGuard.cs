using System.Net;
using Microsoft.AspNetCore.Http;
using Paxi.Actors.Configuration;

namespace Paxi.Node.Rest;

/// <summary>
/// What a page in somebody's browser may not do with the replicas that the browser reaches and the page's author does
/// not. Access control may be off, and Paxi changes things by GET, which a page sends by a mere picture.
/// Browsers give themselves away: by <c>Sec-Fetch-Site</c> or <c>Origin</c>, which no page can leave out or change,
/// older ones and those that speak to a name without TLS by their agent. Programs send none of these, so nothing
/// changes for curl, Paxi's client and <c>paxi</c>; whoever calls itself Mozilla, as PowerShell does, can POST.
/// <list type="bullet">
/// <item>Members and faults: never by a browser's GET; by POST, but not from a foreign page, nor under a name that is
/// not the replica's own. Under such a name a page may look like ours: its author lets the name lead to his server
/// first and to the replica then (DNS rebinding).</item>
/// <item>Keys: a POST of a foreign page is refused if it has a form that browsers send without asking. PUT, DELETE and
/// JSON they ask for first, by OPTIONS, and are not allowed here; a proxy that does allow them was set up to. Names are
/// not looked at: a program in a browser whose proxy hands its requests on has the same form as a page that rebinds.
/// So a page that rebinds reads and writes keys, as everybody may who reaches the port and shows nothing.</item>
/// <item>A certificate, which a browser shows by itself, counts for nothing on a foreign page's request; see
/// <see cref="AccessGuard.Identify"/>.</item>
/// </list>
/// Else browsers show no page what another origin answers; and nothing here can be taken for a page of ours, see
/// <see cref="Answers.Protect"/>.
/// </summary>
/// <param name="names">The hosts by which the replicas are known.</param>
internal sealed class BrowserGuard(IEnumerable<string> names)
{
    private const string Site = "Sec-Fetch-Site";

    /// <summary>What a form, or a script that asks for nothing, can send as the type of a body.</summary>
    private static readonly string[] SentUnasked =
        ["application/x-www-form-urlencoded", "multipart/form-data", "text/plain"];

    /// <summary>What a browser posts by itself to an address that a page names, with or without saying which page.</summary>
    private static readonly string[] Reports =
        ["text/ping", "application/csp-report", "application/reports+json", "application/xss-auditor-report", "application/expect-ct-report+json"];

    private readonly HashSet<string> _names = new(names, StringComparer.OrdinalIgnoreCase);

    public static BrowserGuard Of(PaxiSettings settings) => new(settings.Replicas.SelectMany(static replica =>
        replica.Rest is { } rest ? [replica.Remote.Host, rest.Host] : new[] { replica.Remote.Host }).OfType<string>());

    /// <summary>Why the members may not be changed, or faults injected, by this request; null when they may.</summary>
    public string? RefuseChange(HttpRequest request)
    {
        if (!IsBrowser(request))
        {
            return null;
        }

        if (HttpMethods.IsGet(request.Method))
        {
            return "a GET of a browser changes nothing here, since any page can send one; use paxi, curl, or POST";
        }

        return IsForeignPage(request) ? "a page of another site changes nothing here; use paxi or curl"
            : IsKnown(request.Host.Host) || IsOwnPageOverHttps(request) ? null
            : "a browser changes nothing here under a name that is not in the configuration; "
                + "use the replica's address, paxi or curl";
    }

    /// <summary>Why this POST may not write; null when it may.</summary>
    public static string? RefuseWrite(HttpRequest request) =>
        (IsForeignPage(request) && IsSentUnasked(request)) || (IsBrowser(request) && IsOneOf(Reports, request.ContentType))
        ? "a page of another site writes nothing here; use paxi or curl, or a proxy that allows the site to PUT"
        : null;

    private static bool IsBrowser(HttpRequest request) =>
        request.Headers.ContainsKey(Site)
        || request.Headers.Origin.Count > 0
        || request.Headers.UserAgent.ToString().StartsWith("Mozilla/", StringComparison.OrdinalIgnoreCase);

    /// <summary>By the browser's word where it gives it; else the page's origin must be the host that was
    /// asked.</summary>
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

    private static bool IsSentUnasked(HttpRequest request) =>
        string.IsNullOrWhiteSpace(request.ContentType) || IsOneOf(SentUnasked, request.ContentType)
        || request.Headers["Sec-Fetch-Mode"].ToString() is not ("" or "cors");

    private static bool IsOneOf(string[] types, string? type) =>
        type is not null && types.Contains(type.Split(';', ',')[0].Trim(), StringComparer.OrdinalIgnoreCase);

    /// <summary>An address cannot be rebound, nor can a name without a dot, which no public server answers
    /// for.</summary>
    private bool IsKnown(string host) =>
        !host.Contains('.', StringComparison.Ordinal)
        || IPAddress.TryParse(host.Trim('[', ']'), out _)
        || _names.Contains(host);
}
