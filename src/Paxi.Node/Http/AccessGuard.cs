using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Paxi.Actors.Security;

namespace Paxi.Node.Rest;

/// <summary>Who a request is from, by <c>Authorization: Bearer</c> or the connection's certificate, and how it is denied.</summary>
internal sealed class AccessGuard(AccessRules rules, Refused refused)
{
    private const string Bearer = "Bearer ";

    /// <summary>Kestrel throws away a body that nobody has read, so that its sender sees the answer: one of the largest value.</summary>
    private const int MaxDiscardedBytes = 2 << 20;

    /// <summary>Null for a token that nobody has.</summary>
    public Caller? Identify(HttpContext context)
    {
        // Several headers are joined to a token that nobody has; other schemes are a proxy's business.
        var header = context.Request.Headers.Authorization.ToString();
        if (header.StartsWith(Bearer, StringComparison.OrdinalIgnoreCase) && header[Bearer.Length..].Trim() is { Length: > 0 } token)
        {
            return rules.Identify(token, null);
        }

        // A browser shows its certificate for whatever page asks; a token is sent only by who knows it.
        return context.Connection.ClientCertificate is not { } certificate || BrowserGuard.IsForeignPage(context.Request) ? rules.Anonymous
            : context.Features.Get<ConnectionGuard.Peer>() is { } peer
                ? peer.Holder ??= rules.Identify(null, certificate)
            : rules.Identify(null, certificate);
    }

    /// <summary>Its connection is no stranger's any more.</summary>
    public static void Admit(HttpContext context) => context.Features.Get<ConnectionGuard.Peer>()?.Admit();

    /// <summary>This answer is the last on its connection.</summary>
    public static void Dismiss(HttpContext context)
    {
        context.Response.Headers.Connection = "close";
        if (context.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } body)
        {
            body.MaxRequestBodySize = MaxDiscardedBytes;
        }
    }

    /// <summary>401 for who is no user, 403 for a user; the line names the right.</summary>
    /// <param name="caller">Null for a token that nobody has.</param>
    /// <param name="anyOf">The rights of which one would have done; the least is named.</param>
    public Task DenyAsync(HttpContext context, Caller? caller, Rights anyOf)
    {
        var right = (Rights)((int)anyOf & -(int)anyOf);
        var (code, challenge, line) = caller switch
        {
            null => (StatusCodes.Status401Unauthorized, "Bearer error=\"invalid_token\"",
                $"the token is no user's; this takes the right {right.ToString().ToLowerInvariant()}"),
            { Name: Caller.AnonymousName } => (StatusCodes.Status401Unauthorized, "Bearer",
                caller.Refusal(right, BrowserGuard.IsForeignPage(context.Request) ? null : context.Connection.ClientCertificate?.Subject)),
            _ => (StatusCodes.Status403Forbidden, "Bearer error=\"insufficient_scope\"", caller.Refusal(right)),
        };
        refused.Report(
            ConnectionGuard.Name(context.Connection.RemoteIpAddress), line, caller is null ? "token" : "rights");
        if (code == StatusCodes.Status401Unauthorized)
        {
            Dismiss(context);
        }
        else
        {
            Admit(context);
        }

        context.Response.Headers.WWWAuthenticate = challenge;
        return Answers.TextAsync(context, code, line);
    }
}
