using System.Net;
using System.Security.Cryptography.X509Certificates;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Paxi.Actors.Security;
using Paxi.Actors.Store;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.Etcd;

/// <summary>
/// Identifies a caller by its token or the certificate of its connection, and checks its permissions. A refusal fails
/// only that call, because a proxy may carry many clients on one connection.
/// </summary>
internal sealed class CallGuard(RestSecurity security)
{
    private const string Bearer = "Bearer ";

    /// <summary>The limit of concurrent calls, such as logins and health watches, before a login succeeds.</summary>
    private const int MaxUnauthenticatedCalls = 64;

    private readonly AccessControl _access = security.Access;

    public bool IsOn => _access.IsOn;

    public bool OpensMemberList => _access.Rules.OpensMemberList;

    /// <summary>Why a replica without users refuses this call; null if it has users, or accepts it.</summary>
    public string? WhyForbidden(HttpContext http, MethodAccess needed) =>
        LocalCallers.WhyForbidden(http, _access.Rules, needed.AnyOf);

    /// <summary>Runs before the request is read. The call is reset if its caller later loses a permission.</summary>
    /// <param name="takesStream">Whether more requests follow, which must also see added permissions.</param>
    /// <returns>Null for a caller without any permission, if the call needs none.</returns>
    /// <exception cref="RpcException">The call is refused.</exception>
    public Caller? Check(HttpContext http, MethodAccess needed, bool takesStream = false)
    {
        var peer = http.Features.GetRequiredFeature<ConnectionGuard.Peer>();
        var credential = CredentialOf(http.Request.Headers, peer);
        var caller = _access.Rules.Identify(credential);
        if (caller is not null && needed.IsHeldBy(caller))
        {
            peer.Admit(_access, credential, caller);
            http.Response.RegisterForDispose(_access.Track(credential, caller, takesStream, http.Abort));
            return caller;
        }

        if (caller is { Name: not Caller.AnonymousName })
        {
            peer.Admit(_access, credential, caller);
        }

        if (needed.AnyOf != Permissions.None)
        {
            throw Deny(peer, caller, Denial.OfAny(needed.AnyOf));
        }

        if (peer.IsPending && peer.CountCall(http.Response) > MaxUnauthenticatedCalls)
        {
            Report(peer, $"more than {MaxUnauthenticatedCalls} open calls on an unauthenticated connection", "limit");
            throw Errors.TooManyRequests;
        }

        return null;
    }

    /// <summary>Checks the keys that a request names.</summary>
    /// <exception cref="RpcException">The caller lacks a permission for them, or the request is invalid.</exception>
    public void Authorize(EtcdCall call, IMessage? request)
    {
        if (call.Caller?.May(Permissions.Read | Permissions.Write) == false
            && MethodAccess.CommandOf(call.Target.Descriptor, request) is { } command
            && Refusal(call, command) is { } refusal)
        {
            throw refusal;
        }
    }

    /// <summary>Reports and returns the error for a command that the caller may not execute; otherwise null.</summary>
    public RpcException? Refusal(EtcdCall call, StoreCommand command) =>
        call.Access?.Check(command) is { } denial ? Deny(call.Connection!, call.Caller, denial) : null;

    /// <returns>The token for the user's further calls.</returns>
    /// <exception cref="RpcException">The password is not that user's.</exception>
    public string LogIn(ServerCallContext context, string name, string password)
    {
        var (peer, rules) = (EtcdCall.Of(context).Connection!, _access.Rules);
        if (password.Length == 0 || rules.LogIn(name, password) is not { } token)
        {
            Report(peer, "the password is not a token or password of that user", "token");
            throw Errors.AuthenticationFailed;
        }

        peer.Admit(_access, new Credential(token), rules.Identify(token, null)!);
        return token;
    }

    private static X509Certificate2? CertificateOf(ConnectionGuard.Peer peer) =>
        peer.Connection.Features.Get<ITlsConnectionFeature>()?.ClientCertificate;

    private static Credential CredentialOf(IHeaderDictionary headers, ConnectionGuard.Peer peer)
    {
        var token = (string?)headers["token"] ?? headers.Authorization.ToString();
        token = token.StartsWith(Bearer, StringComparison.OrdinalIgnoreCase) ? token[Bearer.Length..].Trim() : token;
        return token.Length > 0 ? new Credential(token) : peer.Certificate;
    }

    /// <summary>Clients match the whole text of an error, so only the log names the missing permission.</summary>
    private RpcException Deny(ConnectionGuard.Peer peer, Caller? caller, Denial denial)
    {
        var reason = caller?.Explain(denial, CertificateOf(peer)?.Subject) ?? "the token belongs to no user";
        Report(peer, reason, caller is null ? "token" : "rights");
        return caller is null ? Errors.InvalidToken
            : caller.Name == Caller.AnonymousName ? Errors.NoUser
            : Errors.PermissionDenied;
    }

    private void Report(ConnectionGuard.Peer peer, string line, string kind) => security.Refused.Report(
        ConnectionGuard.Name((peer.Connection.RemoteEndPoint as IPEndPoint)?.Address), line, kind);
}
