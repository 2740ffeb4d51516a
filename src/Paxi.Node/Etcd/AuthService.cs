using Grpc.Core;
using Paxi.Node.Etcd.Messages;

namespace Paxi.Node.Etcd;

/// <summary>
/// The service Auth, as far as tokens go. A user's password is its token of <c>paxi.access</c>, and that is what it gets back:
/// so it holds at every replica and over restarts, and nothing is kept.
/// </summary>
internal sealed class AuthService(Backend backend, CallGuard guard) : Auth.AuthBase
{
    public override async Task<AuthenticateResponse> Authenticate(
        AuthenticateRequest request, ServerCallContext context)
    {
        if (!guard.IsOn)
        {
            throw Errors.NoAuthentication;
        }

        guard.LogIn(context, request.Name, request.Password);
        return new() { Header = await backend.CurrentHeaderAsync(context), Token = request.Password };
    }

    public override async Task<AuthStatusResponse> AuthStatus(Nothing request, ServerCallContext context) =>
        new() { Header = await backend.CurrentHeaderAsync(context), Enabled = guard.IsOn };
}
