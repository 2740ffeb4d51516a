using Grpc.Core;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Paxi.Actors.Security;
using Paxi.Node.Rest;

namespace Paxi.Node.Etcd;

/// <summary>
/// Who a call is from, by its token or the connection's certificate, and whether it may. Idle without access control.
/// </summary>
internal sealed class CallGuard(RestSecurity security)
{
    private const string Bearer = "Bearer ";

    /// <summary>A name and the longest token.</summary>
    private const int MaxLoginBytes = 4 << 10;

    /// <summary>On a connection that has shown no right. One would do, but calls that begin at once may each log in.</summary>
    private const int MaxStrangerCalls = 64;

    private readonly AccessRules _rules = security.Access;

    public bool IsOn => _rules.IsOn;

    /// <summary>Before anything of the call's body is read.</summary>
    /// <param name="anyOf">The rights of which one lets it in; none for the call by which one logs in.</param>
    /// <returns>Null when it may.</returns>
    public RpcException? Check(HttpContext context, Rights anyOf)
    {
        var caller = Identify(context);
        if (caller is not null && (caller.Rights & anyOf) != Rights.None)
        {
            AccessGuard.Admit(context);
            context.Features.Set(caller);
            return null;
        }

        if (IsInsistent(context))
        {
            return Errors.PermissionDenied;
        }

        if (anyOf == Rights.None)
        {
            context.Features.GetRequiredFeature<IHttpMaxRequestBodySizeFeature>().MaxRequestBodySize = MaxLoginBytes;
            return null;
        }

        return Deny(context, caller, (Rights)((int)anyOf & -(int)anyOf));
    }

    /// <summary>For what only the request tells.</summary>
    /// <exception cref="RpcException">The caller lacks one of them.</exception>
    public void Require(ServerCallContext call, Rights rights)
    {
        if (IsOn && call.GetHttpContext() is var context && context.Features.GetRequiredFeature<Caller>() is var caller
            && !caller.May(rights))
        {
            throw Deny(context, caller, rights);
        }
    }

    /// <exception cref="RpcException">The token is not that user's.</exception>
    public void LogIn(HttpContext context, string name, string token)
    {
        if (token.Length == 0 || _rules.Identify(token, null)?.Name != name)
        {
            Report(context, "the password is not the token of that user", "token");
            Dismiss(context);
            throw Errors.AuthenticationFailed;
        }

        AccessGuard.Admit(context);
    }

    /// <summary>Calls under way are finished, no others begin.</summary>
    private static void Dismiss(HttpContext context) =>
        context.Features.Get<IConnectionLifetimeNotificationFeature>()?.RequestClose();

    /// <summary>Null for a token that nobody has.</summary>
    private Caller? Identify(HttpContext context)
    {
        var headers = context.Request.Headers;
        var token = (headers.TryGetValue("token", out var own) ? own : headers.Authorization).ToString();
        token = token.StartsWith(Bearer, StringComparison.OrdinalIgnoreCase) ? token[Bearer.Length..].Trim() : token;
        return token.Length > 0 ? _rules.Identify(token, null)
            : context.Connection.ClientCertificate is not { } certificate ? _rules.Anonymous
            : context.Features.GetRequiredFeature<Strangers.Visit>().Holder ??= _rules.Identify(null, certificate);
    }

    /// <summary>Counts the calls of a stranger, and closes the connection of one that has made too many.</summary>
    private bool IsInsistent(HttpContext context)
    {
        var visit = context.Features.GetRequiredFeature<Strangers.Visit>();
        if (visit.Place is null || visit.CountCall() <= MaxStrangerCalls)
        {
            return false;
        }

        Report(context, $"more than {MaxStrangerCalls} calls on a connection that has shown no right", "limit");
        visit.Connection.Abort(new ConnectionAbortedException());
        return true;
    }

    /// <summary>Clients match the whole text of an error, so the line that names the right goes to the log alone.</summary>
    private RpcException Deny(HttpContext context, Caller? caller, Rights right)
    {
        Report(context, caller?.Refusal(right, context.Connection.ClientCertificate?.Subject) ?? "the token is no user's",
            caller is null ? "token" : "rights");
        if (caller is null or { Name: Caller.AnonymousName })
        {
            Dismiss(context);
            return caller is null ? Errors.InvalidToken : Errors.NoUser;
        }

        AccessGuard.Admit(context);
        return Errors.PermissionDenied;
    }

    private void Report(HttpContext context, string line, string kind) =>
        security.Refused.Report(Strangers.Name(context.Connection.RemoteIpAddress), line, kind);
}
