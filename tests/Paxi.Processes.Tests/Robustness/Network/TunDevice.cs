using System.ComponentModel;
using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace Paxi.Processes.Tests.Robustness;

/// <summary>A network interface of Linux whose other end is a stream. Each read or write is one IP packet.</summary>
internal static partial class TunDevice
{
    /// <summary>TUNSETIFF.</summary>
    private const nuint SetInterface = 0x400454CA;

    /// <summary>IFF_TUN and IFF_NO_PI.</summary>
    private const short PlainPackets = 0x1001;

    /// <summary>The layout of <c>struct ifreq</c>.</summary>
    private const int NameBytes = 16, RequestBytes = 40;

    public static Stream Create(string name)
    {
        var request = new byte[RequestBytes];
        Encoding.ASCII.GetBytes(name, request);
        BitConverter.GetBytes(PlainPackets).CopyTo(request, NameBytes);
        var file = File.OpenHandle("/dev/net/tun", FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
        return Control(file, SetInterface, request) == 0
            ? new FileStream(file, FileAccess.ReadWrite, bufferSize: 0)
            : throw new IOException($"The TUN device {name} cannot be created.", new Win32Exception());
    }

    [LibraryImport("libc", EntryPoint = "ioctl", SetLastError = true)]
    private static partial int Control(SafeFileHandle file, nuint command, Span<byte> request);
}
