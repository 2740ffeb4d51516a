using System.Net;
using System.Security.Cryptography.X509Certificates;
using Grpc.Core;
using Microsoft.AspNetCore.Http.Features;
using Paxi.Actors.Security;
using Paxi.Node.Rest;
using Paxi.Node.Rpc;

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

    /// <summary>Before anything of the call's requests is kept.</summary>
    /// <param name="anyOf">The rights of which one lets it in; none for the call by which one logs in.</param>
    /// <exception cref="RpcException">It may not.</exception>
    public void Check(RpcCall call, Rights anyOf)
    {
        var caller = Identify(call);
        if (caller is not null && (caller.Rights & anyOf) != Rights.None)
        {
            PeerOf(call).Admit();
            call.Caller = caller;
            return;
        }

        if (IsInsistent(call))
        {
            throw Errors.PermissionDenied;
        }

        call.MaxRequestBytes = anyOf == Rights.None ? MaxLoginBytes : throw Deny(call, caller, (Rights)((int)anyOf & -(int)anyOf));
    }

    /// <summary>For what only the request tells.</summary>
    /// <exception cref="RpcException">The caller lacks one of them.</exception>
    public void Require(ServerCallContext context, Rights rights)
    {
        if (IsOn && RpcCall.Of(context) is var call && (Caller)call.Caller! is var caller && !caller.May(rights))
        {
            throw Deny(call, caller, rights);
        }
    }

    /// <exception cref="RpcException">The token is not that user's.</exception>
    public void LogIn(ServerCallContext context, string name, string token)
    {
        var call = RpcCall.Of(context);
        if (token.Length == 0 || _rules.Identify(token, null)?.Name != name)
        {
            Report(call, "the password is not the token of that user", "token");
            call.Connection.Close();
            throw Errors.AuthenticationFailed;
        }

        PeerOf(call).Admit();
    }

    private static ConnectionGuard.Peer PeerOf(RpcCall call) =>
        call.Connection.Socket.Features.GetRequiredFeature<ConnectionGuard.Peer>();

    private static X509Certificate2? CertificateOf(RpcCall call) =>
        call.Connection.Socket.Features.Get<ITlsConnectionFeature>()?.ClientCertificate;

    /// <summary>Null for a token that nobody has.</summary>
    private Caller? Identify(RpcCall call)
    {
        var token = call.Headers.Token ?? call.Headers.Authorization ?? "";
        token = token.StartsWith(Bearer, StringComparison.OrdinalIgnoreCase) ? token[Bearer.Length..].Trim() : token;
        return token.Length > 0 ? _rules.Identify(token, null)
            : CertificateOf(call) is not { } certificate ? _rules.Anonymous
            : PeerOf(call).Holder ??= _rules.Identify(null, certificate);
    }

    /// <summary>Counts the calls of a stranger, and closes the connection of one that has made too many.</summary>
    private bool IsInsistent(RpcCall call)
    {
        var peer = PeerOf(call);
        if (!peer.IsPending || peer.CountCall() <= MaxStrangerCalls)
        {
            return false;
        }

        Report(call, $"more than {MaxStrangerCalls} calls on a connection that has shown no right", "limit");
        call.Connection.Close();
        peer.Connection.Abort();
        return true;
    }

    /// <summary>Clients match the whole text of an error, so the line that names the right goes to the log alone.</summary>
    private RpcException Deny(RpcCall call, Caller? caller, Rights right)
    {
        Report(call, caller?.Refusal(right, CertificateOf(call)?.Subject) ?? "the token is no user's", caller is null ? "token" : "rights");
        if (caller is null or { Name: Caller.AnonymousName })
        {
            call.Connection.Close();
            return caller is null ? Errors.InvalidToken : Errors.NoUser;
        }

        PeerOf(call).Admit();
        return Errors.PermissionDenied;
    }

    private void Report(RpcCall call, string line, string kind) =>
        security.Refused.Report(
            ConnectionGuard.Name((call.Connection.Socket.RemoteEndPoint as IPEndPoint)?.Address), line, kind);
}
