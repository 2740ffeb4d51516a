using System.Net;
using System.Security.Cryptography.X509Certificates;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Paxi.Actors.Security;
using Paxi.Actors.Store;
using Paxi.Node.Rest;
using Paxi.Remoting.Security;

namespace Paxi.Node.Etcd;

/// <summary>
/// Identifies a caller by its token or the certificate of its connection, and checks its permissions. A refusal fails
/// only that call, because a proxy may carry many clients on one connection.
/// </summary>
internal sealed class CallGuard(RestSecurity security)
{
    private const string Bearer = "Bearer ";

    /// <summary>One would be enough, but calls that start at the same time may each log in.</summary>
    private const int MaxUnauthenticatedCalls = 64;

    private readonly AccessRules _rules = security.Access;

    public bool IsOn => _rules.IsOn;

    public bool OpensMemberList => _rules.OpensMemberList;

    /// <summary>Runs before the request is read.</summary>
    /// <param name="isProbe">Whether it is a health check, which is never counted as a refusal.</param>
    /// <returns>Null for a caller without any permission, if the call needs none.</returns>
    /// <exception cref="RpcException">The call is refused.</exception>
    public Caller? Check(HttpContext http, MethodAccess needed, bool isProbe = false)
    {
        var anyOf = needed.AnyOf;
        var peer = http.Features.GetRequiredFeature<ConnectionGuard.Peer>();
        var caller = Identify(http.Request.Headers, peer);
        if (caller is not null && needed.IsHeldBy(caller))
        {
            peer.Admit();
            return caller;
        }

        if (peer.IsPending && peer.CountCall(isProbe) > MaxUnauthenticatedCalls)
        {
            Report(peer, $"more than {MaxUnauthenticatedCalls} calls on an unauthenticated connection", "limit");
            peer.Connection.Abort();
            throw Errors.PermissionDenied;
        }

        if (isProbe && peer.IsPending)
        {
            // The next probe reconnects. Otherwise the timeout for authentication could interrupt it.
            peer.Connection.Features.GetRequiredFeature<IConnectionLifetimeNotificationFeature>().RequestClose();
        }

        return anyOf == Rights.None ? null : throw Deny(peer, caller, Denial.OfAny(anyOf));
    }

    /// <summary>Checks the keys that a request names.</summary>
    /// <exception cref="RpcException">The caller lacks a permission for them, or the request is invalid.</exception>
    public void Authorize(EtcdCall call, IMessage? request)
    {
        if (call.Caller?.May(Rights.Read | Rights.Write) == false
            && MethodAccess.CommandOf(call.Target.Descriptor, request) is { } command
            && Refusal(call, command) is { } refusal)
        {
            throw refusal;
        }
    }

    /// <summary>Reports and returns the error for a command that the caller may not execute; otherwise null.</summary>
    public RpcException? Refusal(EtcdCall call, StoreCommand command) =>
        call.Access?.Check(command) is { } denial ? Deny(call.Connection!, call.Caller, denial) : null;

    /// <exception cref="RpcException">The token is not that user's.</exception>
    public void LogIn(ServerCallContext context, string name, string token)
    {
        var peer = EtcdCall.Of(context).Connection!;
        if (token.Length == 0 || _rules.Identify(token, null)?.Name != name)
        {
            Report(peer, "the password is not the token of that user", "token");
            throw Errors.AuthenticationFailed;
        }

        peer.Admit();
    }

    private static X509Certificate2? CertificateOf(ConnectionGuard.Peer peer) =>
        peer.Connection.Features.Get<ITlsConnectionFeature>()?.ClientCertificate;

    /// <summary>Null for a token that nobody has.</summary>
    private Caller? Identify(IHeaderDictionary headers, ConnectionGuard.Peer peer)
    {
        var token = (string?)headers["token"] ?? headers.Authorization.ToString();
        token = token.StartsWith(Bearer, StringComparison.OrdinalIgnoreCase) ? token[Bearer.Length..].Trim() : token;
        return token.Length > 0 ? _rules.Identify(token, null)
            : CertificateOf(peer) is not { } certificate ? _rules.Anonymous
            : peer.Holder ??= _rules.Identify(null, certificate);
    }

    /// <summary>Clients match the whole text of an error, so only the log names the missing permission.</summary>
    private RpcException Deny(ConnectionGuard.Peer peer, Caller? caller, Denial denial)
    {
        var reason = caller?.Explain(denial, CertificateOf(peer)?.Subject) ?? "the token belongs to no user";
        Report(peer, reason, caller is null ? "token" : "rights");
        if (caller is null or { Name: Caller.AnonymousName })
        {
            return caller is null ? Errors.InvalidToken : Errors.NoUser;
        }

        peer.Admit();
        return Errors.PermissionDenied;
    }

    private void Report(ConnectionGuard.Peer peer, string line, string kind) => security.Refused.Report(
        ConnectionGuard.Name((peer.Connection.RemoteEndPoint as IPEndPoint)?.Address), line, kind);
}
