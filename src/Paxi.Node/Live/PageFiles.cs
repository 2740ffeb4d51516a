using System.Security.Cryptography;
using Microsoft.AspNetCore.Http;
using Paxi.Node.Budgets;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.Live;

// The page and its files need no permission, and their Content-Security-Policy forbids other origins, inline scripts
// and framing. The state needs the permission read. A fault needs the permission faults, which the serving replica
// checks, and admin = on at both replicas.
//
// A visible tab polls once per second. While no page is open, the replicas do no work for it. web/tests/live-cost.mjs
// measures the cost of a viewer.

/// <summary>Serves the live page's static files, built from <c>web/live</c>. They contain no cluster data.</summary>
internal static class PageFiles
{
    /// <summary>Stored values share this origin, but are never executed; see <see cref="Answers.Protect"/>.</summary>
    private const string Policy = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; "
        + "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'";

    private static readonly Dictionary<string, Lazy<PageFile>> BySegment = new(StringComparer.Ordinal)
    {
        [""] = new(static () => Read("live.html", "text/html")),
        ["_paxi/live.js"] = new(static () => Read("live.js", "text/javascript")),
        ["_paxi/live.css"] = new(static () => Read("live.css", "text/css")),
    };

    public static bool Serves(string segment) => BySegment.ContainsKey(segment);

    public static Task SendAsync(HttpContext context, RestPath path)
    {
        if (!Answers.IsGetOrHead(context.Request.Method))
        {
            return Answers.NotAKeyAsync(context, path.Segment);
        }

        var (file, response) = (BySegment[path.Segment].Value, context.Response);
        response.Headers.ContentSecurityPolicy = Policy;
        response.Headers.CacheControl = "no-cache";
        response.Headers.Vary = "Accept";
        response.Headers.ETag = file.Tag;
        if (context.Request.Headers.IfNoneMatch == file.Tag)
        {
            response.StatusCode = StatusCodes.Status304NotModified;
            return Task.CompletedTask;
        }

        (response.ContentType, response.ContentLength) = (file.Type, file.Bytes.Length);
        return ResponseBody.WriteSlicesAsync(context, file.Bytes);
    }

    private static PageFile Read(string name, string type)
    {
        using var stream = typeof(PageFiles).Assembly.GetManifestResourceStream($"Paxi.Node.Pages.{name}")!;
        var bytes = new byte[stream.Length];
        stream.ReadExactly(bytes);
        return new PageFile(bytes, $"{type}; charset=utf-8", $"\"{Convert.ToHexStringLower(SHA256.HashData(bytes), 0, 8)}\"");
    }

    private sealed record PageFile(byte[] Bytes, string Type, string Tag);
}
