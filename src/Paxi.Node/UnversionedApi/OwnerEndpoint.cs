using System.Text;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Paxi.Actors.Administration;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Node.Common;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.UnversionedApi;

/// <summary>
/// <c>/owner?key=K</c>: the key's leader or owner as this replica knows it, or null if it is unknown.
/// </summary>
internal sealed class OwnerEndpoint(ReplicaAccess access)
{
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(2);

    public static bool Serves(string segment) => segment is "owner";

    public Task HandleAsync(HttpContext context, RestPath path) =>
        AdminResponse.SendAsync(context, path, changes: false, () => ReadAsync(context, path.Parameter("key") ?? ""));

    private async Task<AdminResponse> ReadAsync(HttpContext context, string key)
    {
        if (Encoding.UTF8.GetByteCount(key) is 0 or > KeyValueStore.MaxKeyBytes || KeyEncoding.IsBinary(key))
        {
            return AdminResponse.Invalid(
                $"use /owner?key=K with a key of 1 to {KeyValueStore.MaxKeyBytes} bytes in percent-encoded UTF-8");
        }

        var admin = new ReplicaAdmin(access.Replica, RequestTimeout, context.RequestAborted);
        var (owner, ballot) = await admin.ReadOwnerAsync(new ObjectKey(key));
        return AdminResponse.Json(JsonSerializer.Serialize(new { key, owner, ballot }));
    }
}
