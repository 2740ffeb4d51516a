using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Paxi.Actors.Security;
using Paxi.Node.Budgets;

namespace Paxi.Node.HttpCommon;

/// <summary>
/// Authenticates a request by <c>Authorization: Bearer</c> or the connection's certificate, and sends denials.
/// </summary>
internal sealed class AccessGuard(AccessControl access, Refused refused)
{
    private const string Bearer = "Bearer ";

    /// <summary>
    /// Kestrel discards an unread body so that its sender sees the response. The limit fits a body with the largest
    /// value.
    /// </summary>
    private const int MaxDiscardedBytes = 2 << 20;

    /// <summary>Null for an unknown token.</summary>
    public Caller? Identify(HttpContext context) => access.Rules.Identify(CredentialOf(context));

    /// <summary>Marks the connection as authenticated, and aborts the request if its caller is revoked.</summary>
    public void Admit(HttpContext context, Caller caller)
    {
        var credential = CredentialOf(context);
        ConnectionMemory.Of(context)?.User = caller.Name;
        context.Features.GetRequiredFeature<ConnectionGuard.Peer>().Admit(access, credential, caller);
        context.Response.RegisterForDispose(access.Track(credential, caller, needsExactRules: false, context.Abort));
    }

    /// <summary>Closes the connection after this response.</summary>
    public static void Dismiss(HttpContext context)
    {
        context.Response.Headers.Connection = "close";
        if (context.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } body)
        {
            body.MaxRequestBodySize = MaxDiscardedBytes;
        }
    }

    /// <summary>
    /// Answers 401 for an unauthenticated caller and 403 for a user. The message names the missing permission.
    /// </summary>
    /// <param name="caller">Null for an unknown token.</param>
    public Task DenyAsync(HttpContext context, Caller? caller, Denial denial)
    {
        var permission = denial.Missing;
        var (code, challenge, line) = caller switch
        {
            null => (StatusCodes.Status401Unauthorized, "Bearer error=\"invalid_token\"",
                "the token belongs to no user; "
                + $"this request needs the permission {permission.ToString().ToLowerInvariant()}"),
            { Name: Caller.AnonymousName } => (StatusCodes.Status401Unauthorized, "Bearer",
                caller.Refusal(permission, BrowserGuard.IsForeignPage(context.Request)
                    ? null
                    : context.Connection.ClientCertificate?.Subject)),
            _ => (StatusCodes.Status403Forbidden, "Bearer error=\"insufficient_scope\"",
                caller.Explain(denial, null)),
        };
        refused.Report(
            ConnectionGuard.Name(context.Connection.RemoteIpAddress), line, caller is null ? "token" : "rights");
        if (code == StatusCodes.Status401Unauthorized)
        {
            Dismiss(context);
        }
        else
        {
            Admit(context, caller!);
        }

        context.Response.Headers.WWWAuthenticate = challenge;
        return Answers.TextAsync(context, code, line);
    }

    private static Credential CredentialOf(HttpContext context)
    {
        // Several headers are joined into an unknown token. Other schemes are left to a proxy.
        var header = context.Request.Headers.Authorization.ToString();
        if (header.StartsWith(Bearer, StringComparison.OrdinalIgnoreCase)
            && header[Bearer.Length..].Trim() is { Length: > 0 } token)
        {
            return new Credential(token);
        }

        // A browser presents its certificate for any page's request, whereas only a client that knows a token sends it.
        return BrowserGuard.IsForeignPage(context.Request)
            ? default
            : context.Features.GetRequiredFeature<ConnectionGuard.Peer>().Certificate;
    }
}
