using Grpc.Core;
using Paxi.Node.Etcd.Messages;

namespace Paxi.Node.Etcd;

/// <summary>
/// The logins and queries of etcd's Auth service. The returned token depends only on the name and the password, so it
/// is valid at every replica and across restarts.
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

        var token = guard.LogIn(context, request.Name, request.Password);
        return new() { Header = await backend.CurrentHeaderAsync(context), Token = token };
    }

    public override async Task<AuthStatusResponse> AuthStatus(Nothing request, ServerCallContext context) =>
        new() { Header = await backend.CurrentHeaderAsync(context), Enabled = guard.IsOn };

    public override Task<HeaderResponse> UserList(Nothing request, ServerCallContext context) => ListAsync(context);

    public override Task<HeaderResponse> RoleList(Nothing request, ServerCallContext context) => ListAsync(context);

    public override Task<HeaderResponse> UserGet(Nothing request, ServerCallContext context)
    {
        RequireNoUsers(context);
        throw Errors.UserNotFound;
    }

    public override Task<HeaderResponse> RoleGet(Nothing request, ServerCallContext context)
    {
        RequireNoUsers(context);
        throw Errors.RoleNotFound;
    }

    private async Task<HeaderResponse> ListAsync(ServerCallContext context)
    {
        RequireNoUsers(context);
        return new() { Header = await backend.CurrentHeaderAsync(context) };
    }

    /// <summary>With access control, an empty answer would be false, and a true one would reveal the users.</summary>
    private void RequireNoUsers(ServerCallContext context)
    {
        if (guard.IsOn)
        {
            throw Unserved.Error(context.Method);
        }
    }
}
