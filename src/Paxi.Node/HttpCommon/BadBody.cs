using Microsoft.AspNetCore.Http;

namespace Paxi.Node.HttpCommon;

/// <summary>The response to a request body that is malformed, too slow, or in an unsupported form.</summary>
internal sealed record BadBody(int Status, string Reason)
{
    private const string Malformed = "the request body does not match its headers";

    /// <returns>Null if the failure has another cause.</returns>
    public static BadBody? Of(Exception fault) => fault switch
    {
        BadHttpRequestException { StatusCode: StatusCodes.Status408RequestTimeout } slow =>
            new(slow.StatusCode, "the request body arrived too slowly"),
        BadHttpRequestException bad => new(bad.StatusCode, Malformed),

        // This is how Kestrel reports a chunk size of 2 GiB or more.
        IOException { InnerException: OverflowException } => new(StatusCodes.Status400BadRequest, Malformed),
        _ => null,
    };
}
